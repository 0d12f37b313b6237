/**
 * Logins without a cluster: real gateways, a real etcd, the node image's Jupyter, and the daemon's feature behind its real API. The test
 * takes the daemon's other decisions.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { LoginStore } from '../../../../src/adapters/clients/login-store.ts';
import { ensureKeyFile } from '../../../../src/adapters/store/key-file.ts';
import { identityKeyOf, loginKeyOf } from '../../../../src/adapters/store/login-key.ts';
import { ApiClient } from '../../../../src/api/client.ts';
import { getStatus } from '../../../../src/api/routes/cluster.ts';
import { addUser } from '../../../../src/api/routes/users.ts';
import { Accounts } from '../../../../src/daemon/accounts.ts';
import { ApiServer } from '../../../../src/daemon/api-server.ts';
import { logins } from '../../../../src/daemon/features/logins.ts';
import { openTokens, type Tokens } from '../../../../src/daemon/tokens.ts';
import type { RegentEvent } from '../../../../src/domain/events/catalog.ts';
import type { Role } from '../../../../src/domain/logins/state.ts';
import type { SsoSettings } from '../../../../src/adapters/oidc-settings.ts';
import { identityHeader } from '../../../../src/gateway/headers.ts';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { tryCommand, type CommandResult } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { memorySecrets } from '../../../support/memory-secrets.ts';
import { Gateway, Upstream } from '../../../contract/gateway/fixtures.ts';
import { Fleet, type Member } from '../kernels/fleet.ts';
import { TestEtcd } from '../../../contract/servers.ts';
import { Client, pathOf } from './client.ts';
import { clientId, clientSecret, type MockProvider } from './providers.ts';

const main = join(import.meta.dirname, '../../../../src/bin/regent.ts');
const name = 'team';

export class World {
  readonly folder = mkdtempSync(join(tmpdir(), 'regent-users-'));
  readonly key = { name, keyFile: join(this.folder, 'key') };
  readonly events: RegentEvent[] = [];
  readonly api = new ApiClient({ socket: join(this.folder, 'api') });
  readonly base: string;
  etcd!: TestEtcd;
  fleet!: Fleet;
  gateway!: Gateway;
  tokens!: Tokens;
  accounts!: Accounts;
  /** What the daemon adds to the status. */
  statusFields!: () => Partial<ClusterStatus>;
  readonly #cleanup = new AsyncDisposableStack();
  #stopDaemon = async (): Promise<void> => {};
  #epoch = 0;

  constructor(base = '/') {
    this.base = base;
    this.#cleanup.defer(() => rmSync(this.folder, { recursive: true, force: true }));
    this.#cleanup.defer(() => this.#stopDaemon());
  }

  async #startServices(gatewayArgs: readonly string[] = []): Promise<void> {
    ensureKeyFile(this.key.keyFile);
    writeFileSync(join(this.folder, 'login-key'), loginKeyOf(this.key));
    writeFileSync(join(this.folder, 'secret'), `${clientSecret}\n`, { mode: 0o600 });
    const secrets = memorySecrets();
    this.tokens = await openTokens(secrets, false);
    this.etcd = this.#cleanup.adopt(await TestEtcd.start(), (etcd) => etcd.stop());
    this.gateway = await this.addGateway({ args: gatewayArgs });
    await this.startDaemon();
  }

  /** Starts without a container. In Jupyter's place, a server answers with the identity and the headers that the gateway sent. */
  async startWithoutJupyter(gatewayArgs?: readonly string[]): Promise<void> {
    await this.#startServices(gatewayArgs);
    const upstream = await Upstream.start('echo', ({ headers, url }, response) => {
      const [username, role] = String(headers[identityHeader]).split(' ');
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ identity: { username, role }, url, headers }));
    });
    this.#cleanup.defer(() => upstream.close());
    await this.gateway.follow(upstream.under(++this.#epoch));
  }

  /** @param prepare a shell command that root runs in the first container, before its Jupyter starts */
  async start(prepare = ':'): Promise<void> {
    await this.#startServices();
    const fleet = await Fleet.create(undefined, { identityKey: identityKeyOf(this.key), baseUrl: this.base });
    this.fleet = this.#cleanup.adopt(fleet, () => fleet.close());
    const member = await fleet.add();
    member.container.inside(prepare);
    await fleet.serve(member);
    await this.route();
  }

  /** @param hasLogins false for a gateway whose operator has forgotten the setting */
  async addGateway({ hasLogins = true, etcdUrl = this.etcd.url, args = [] as readonly string[] } = {}): Promise<Gateway> {
    const own = [...args, ...(hasLogins ? ['--login-key', join(this.folder, 'login-key')] : [])];
    const gateway = await Gateway.start(this.etcd, { cluster: name, etcdUrl, waitMs: 120_000, args: own });
    this.#cleanup.defer(() => gateway.stop());
    return gateway;
  }

  /** Replaces the daemon with one that has these settings. */
  async startDaemon(given: SsoSettings = {}): Promise<void> {
    await this.#stopDaemon();
    const settings = { ...this.key, baseUrl: this.base, logins: true, ...given };
    const api = new ApiServer(name, pino({ enabled: false }));
    const status = (): ClusterStatus =>
      ({
        name,
        url: `${this.url}lab`,
        hasLogins: true,
        decisions: [],
        containers: [{ name: 'team-0', kernels: this.kernels }],
      }) as unknown as ClusterStatus;
    this.accounts = new Accounts(new LoginStore(this.etcd.client, name, loginKeyOf(this.key)), settings, this.tokens.current);
    const [activeHooks, stopHooks]: [(() => unknown)[], (() => unknown)[]] = [[], []];
    const extensions: (() => Partial<ClusterStatus>)[] = [];
    this.statusFields = () => Object.assign({}, ...extensions.map((fields) => fields()));
    let isStopped = false;
    api.handle(getStatus, status);
    logins({
      accounts: this.accounts,
      api,
      scheduler: {
        pauseJobsOf: async () => (this.jobsError === null ? [] : Promise.reject(this.jobsError)),
        refresh: async () => void (this.demotedAtRefresh = await this.accounts.demotedUsers()),
      },
      settings,
      shell: { applyToken: async () => undefined },
      status,
      storedNodes: async () => [],
      tokens: {
        ...this.tokens,
        onUpdate: (listener) =>
          this.tokens.onUpdate(() => {
            if (!isStopped) listener();
          }),
      },
      emit: (event) => void this.events.push(event),
      extendStatus: (fields) => void extensions.push(fields),
      onActive: (hook) => void activeHooks.push(hook),
      beforeStop: (hook) => void stopHooks.push(hook),
      onStop: (hook) => void stopHooks.push(hook),
    });
    const server = api.attach(createServer()).listen(join(this.folder, 'api'));
    await once(server, 'listening');
    this.#stopDaemon = async () => {
      isStopped = true;
      await Promise.all(stopHooks.map((hook) => hook()));
      server.close().closeAllConnections();
    };
    await Promise.all(activeHooks.map((hook) => hook()));
    await this.accounts.change();
    await this.accounts.unconfirmed();
  }

  /** What the daemon's status reports as running. */
  kernels: readonly object[] = [];
  /** What the jobs would have read at their last refresh. */
  demotedAtRefresh: readonly string[] | null = null;
  /** This daemon has no jobs. test/cluster/attacks/logins-cluster.ts pauses real ones. */
  jobsError: Error | null = null;

  useSso(issuer: string, rules: SsoSettings): Promise<void> {
    return this.startDaemon({ oidcIssuer: issuer, oidcClientId: clientId, oidcSecretFile: join(this.folder, 'secret'), ...rules });
  }

  get url(): string {
    return `http://127.0.0.1:${this.gateway.port}${this.base}`;
  }

  /** Waits for an event with this code whose message matches. */
  event(code: string, pattern: RegExp): Promise<RegentEvent> {
    const find = () => this.events.findLast((event) => event.code === code && pattern.test(event.sentence));
    return until(code, find).catch(() => assert.fail(`no ${code} matches ${pattern}: ${JSON.stringify(this.events.slice(-2))}`));
  }

  async route({ taskId, address }: Member = this.fleet.leader): Promise<void> {
    await this.gateway.follow({ epoch: ++this.#epoch, container: null });
    await this.gateway.follow({ epoch: ++this.#epoch, container: taskId, address, port: 8888 });
  }

  /** Kills the leader's container, and serves from a new one. */
  async failOver(): Promise<void> {
    const [old, next] = [this.fleet.leader, await this.fleet.add()];
    await this.gateway.follow({ epoch: ++this.#epoch, container: null });
    await old.container.end();
    this.fleet.drop(old);
    await this.fleet.serve(next);
    await this.route();
  }

  nobody(gateway = this.gateway): Client {
    return new Client(gateway.port, this.base);
  }

  async invite(user: string, role: Role = 'editor'): Promise<string> {
    return (await this.api.call(addUser, { name: user, role })).invitation.url;
  }

  /** Adds a user, who is then logged in. */
  async user(user: string, role: Role = 'editor'): Promise<Client> {
    const client = this.nobody();
    assert.equal((await client.accept(await this.invite(user, role))).status, 303);
    return client;
  }

  /** Goes to the provider, and returns the path to which it sends the client back. */
  async authorize(client: Client, query = ''): Promise<string> {
    const { headers, body } = await client.get(`login/sso${query}`);
    const approved = await fetch(headers.location ?? assert.fail(body), { redirect: 'manual' });
    return pathOf(approved.headers.get('location') ?? assert.fail(await approved.text()));
  }

  async signOn(provider: MockProvider, email: string, claims: object = {}): Promise<Client> {
    provider.claims = { sub: email.toLowerCase(), email, email_verified: true, ...claims };
    const client = this.nobody();
    await client.get(await this.authorize(client));
    return client;
  }

  regent(...args: readonly string[]): Promise<CommandResult> {
    return tryCommand(process.execPath, [main, ...args, '--socket', join(this.folder, 'api')], { timeoutMs: 120_000 });
  }

  /** Runs a shell command as the notebook user, in the root folder. */
  shell(script: string): string {
    return this.fleet.leader.container.inside(`cd /shared/notebooks && chpst -u regent:regent sh -ec '${script}'`);
  }

  close(): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}
