/** A cluster on a test site, operated from the workstation. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stringify } from 'yaml';
import type { Verification } from '../../../../src/api/routes/diagnostics.ts';
import { defaultSocketPath } from '../../../../src/api/socket-path.ts';
import { hostPaths, unitName } from '../../../../src/modes/servers/paths.ts';
import type { DeploymentStatus, HostReport } from '../../../../src/domain/monitoring/host-health.ts';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { limits } from '../../../../src/machines/shared/limits.ts';
import { type CommandResult } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { daemonStatus } from '../daemon-status.ts';
import { thisCheckout } from '../test-host.ts';
import { JupyterClient, type ClientOptions } from './jupyter-client.ts';
import { floatingAddress, sshUser, type Server, type Site } from './site.ts';

/** Keys of cluster.yaml. `undefined` removes one. */
export type ClusterSettings = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export interface DeployResult {
  readonly url: string;
  readonly changes: readonly object[];
  readonly restarted: readonly object[];
}

/** The embedded engines, unless the environment names a folder or a package of the real ones. */
function engineSettings(): ClusterSettings {
  const { REGENT_TEST_MESOS: mesos, REGENT_TEST_CALICO: calico, REGENT_TEST_ENCAPSULATION: encapsulation } = process.env;
  return {
    ...(mesos === undefined ? { 'mesos-engine': 'embedded' } : { 'mesos-package': resolve(mesos) }),
    ...(calico === undefined ? { 'calico-engine': 'embedded' } : { 'calico-package': resolve(calico) }),
    'calico-encapsulation': encapsulation,
  };
}

const ownLauncher = join(thisCheckout, 'regent');

export class DeployedCluster {
  readonly site: Site;
  readonly name: string;
  readonly configFile: string;
  /** The `regent` that commands run. Another checkout uses its own cache, which must have its image. */
  launcher: string = ownLauncher;
  /** With the token. Set by `deploy`. */
  url = '';
  #settings: ClusterSettings = {};

  /** The workstation sees this machine's own clusters, so the name must differ from theirs. */
  constructor(site: Site, name = `site${process.pid.toString(36)}`) {
    this.site = site;
    this.name = name;
    this.configFile = join(site.workstation.home, 'cluster.yaml');
    const hosts = site.servers.map(({ address }) => address);
    this.configure({ name, hosts, 'ssh-user': sshUser, 'floating-address': floatingAddress, ...engineSettings() });
  }

  /** Edits cluster.yaml. */
  configure(changes: ClusterSettings = {}): void {
    this.#settings = { ...this.#settings, ...changes };
    writeFileSync(this.configFile, stringify(this.#settings));
  }

  /** The command line of a `regent` command for this cluster. */
  argv(...args: string[]): readonly string[] {
    const config = ['deploy', 'undeploy'].includes(args[0] ?? '') ? [this.configFile] : ['--config', this.configFile];
    // `./regent test` exports this checkout's cache.
    const prefix = this.launcher === ownLauncher ? [] : ['env', '--unset=REGENT_CACHE'];
    return [...prefix, this.launcher, ...args.toSpliced(args[0] === 'ssh' ? 1 : args.length, 0, ...config)];
  }

  attempt(...args: string[]): Promise<CommandResult> {
    return this.site.workstation.run(this.argv(...args), { timeoutMs: 30 * 60_000 });
  }

  async run(...args: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(...args);
    assert.equal(exitCode, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  async deploy(changes: ClusterSettings = {}): Promise<DeployResult> {
    this.configure(changes);
    const result = JSON.parse(await this.run('deploy', '--yes', '--json')) as DeployResult;
    this.url = result.url;
    return result;
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.run('status', '--json')) as ClusterStatus;
  }

  /** Only the active daemon listens. */
  activeDaemon(servers = this.site.servers): Promise<{ readonly server: Server; readonly status: ClusterStatus } | null> {
    const ask = async (server: Server) => ({ server, status: await daemonStatus(server.host, defaultSocketPath(this.name)) });
    return Promise.any(servers.map(ask)).catch(() => null);
  }

  /** Waits until the cluster is healthy, with its containers only on these servers and spread over them. */
  async healthy(servers: readonly Server[] = this.site.servers.filter(({ host }) => host.isRunning)): Promise<ClusterStatus> {
    let status: ClusterStatus | undefined;
    const poll = async (): Promise<ClusterStatus | null> => {
      status = (await this.activeDaemon(servers))?.status;
      if (status?.whole !== true || status.containers.length !== status.size) return null;
      const used = new Set(status.containers.map(({ agent }) => servers.find(({ name }) => name === agent)));
      return !used.has(undefined) && used.size === Math.min(servers.length, status.size) ? status : null;
    };
    // After repeated faults, the daemon avoids a host for a while, and only then spreads the containers again.
    const outlastDistrust = (cause: unknown): Promise<ClusterStatus> =>
      status?.whole === true && status.distrusted.length > 0
        ? until('the avoided host is used again', poll, limits.avoidAgentMs, 1_000)
        : Promise.reject(cause);
    return await until('the cluster is healthy', poll, 150_000, 250)
      .catch(outlastDistrust)
      .catch((cause: unknown) => {
        const { state = 'no active daemon', waitingFor, containers, decisions } = status ?? {};
        throw new Error(`not healthy: ${JSON.stringify({ state, waitingFor, containers, events: decisions?.slice(-8) })}`, { cause });
      });
  }

  /** Waits until any one server may fail again. */
  async redundant(): Promise<void> {
    await this.healthy();
    await this.storageHealed();
    await this.healthy();
  }

  async storageHealed(): Promise<void> {
    let summary = '';
    const isHealed = async (): Promise<boolean> => {
      const { stdout, stderr } = await this.attempt('status', '--json');
      const { deployment } = JSON.parse(stdout || '{}') as { readonly deployment?: DeploymentStatus };
      const reports = deployment?.hosts.map(({ report }) => report) ?? [];
      summary = `${JSON.stringify(reports)} ${stderr}`;
      const isMounted = (report: HostReport | null): boolean =>
        report?.services.some(({ name, state }) => name === 'share' && state === 'active') === true;
      return reports.filter((report) => report?.brick?.isOnline && report.brick.pendingHeals === 0 && isMounted(report)).length === 3;
    };
    await until('the storage is healed', isHealed, 120_000, 1_000).catch((cause: unknown) => {
      throw new Error(`the storage is not healed: ${summary}`, { cause });
    });
  }

  /** Asserts that `verify` checks and passes C1 to C9. Only timeouts are retried: all hosts share this machine's CPUs. */
  async verify(attempts = 3): Promise<void> {
    const { exitCode, stdout, stderr } = await this.attempt('verify', '--json');
    const { conditions = [], notChecked } = JSON.parse(stdout || '{}') as Partial<Verification>;
    const failures = conditions.flatMap(({ failed }) => failed);
    const hasTimedOut = failures.length > 0 && failures.every((failure) => /in time|timeout|timed out/.test(failure));
    if (hasTimedOut && attempts > 1) {
      process.stderr.write(`repeating verify: ${failures.join('; ')}\n`);
      await this.healthy();
      await this.verify(attempts - 1);
      return;
    }
    assert.equal(exitCode, 0, stdout + stderr);
    const passed = conditions.filter(({ ok, probes }) => ok && probes > 0).map(({ id }) => id);
    assert.deepEqual({ passed: passed.join(' '), notChecked }, { passed: 'C1 C2 C3 C4 C5 C6 C7 C8 C9', notChecked: [] });
  }

  /** A client on the workstation that checks the gateway's certificate. */
  client(options: ClientOptions = {}): Promise<JupyterClient> {
    const authority = this.site.server(1).host.path(join(hostPaths(this.name).config, 'gateway/authority.pem'));
    return JupyterClient.open(this.site.workstation.namespace.pid, this.url, { ...options, ca: readFileSync(authority, 'utf8') });
  }

  async systemctl({ host }: Server, action: string, unit: string): Promise<void> {
    await host.sh(`systemctl ${action} ${unitName(this.name, unit)}`);
  }

  /** One line for each running service and container. A restart changes its line. */
  async instances(): Promise<readonly string[]> {
    const script = `systemctl show --property=Id,Restart,RemainAfterExit,InvocationID,MainPID 'regent-${this.name}-*.service'`;
    const services = await Promise.all(
      this.site.servers.map(async ({ name, host }) =>
        (await host.sh(script))
          .trim()
          .split('\n\n')
          // Timers and sockets start the others on demand.
          .filter((unit) => /^(Restart=always|RemainAfterExit=yes)$/m.test(unit))
          .map((unit) => `${name} ${unit.replaceAll('\n', ' ')}`),
      ),
    );
    return [...services.flat(), ...(await this.healthy()).containers.map(({ taskId }) => taskId)].sort();
  }

  /** What the daemons of all servers have logged. */
  async daemonLogs(): Promise<readonly { readonly level: number; readonly code?: string }[]> {
    const read = `journalctl --all --output=cat --unit=${unitName(this.name, 'daemon')}`;
    const journals = await Promise.all(this.site.servers.map(({ host }) => host.sh(read)));
    return journals.flatMap((journal) => journal.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line) as { level: number });
  }

  /** Prints the end of the journals if the work fails. */
  withJournals<T>(work: Promise<T>, lines?: number): Promise<T> {
    return work.catch(async (error: unknown) => {
      process.stderr.write(await this.journals(lines));
      throw error;
    });
  }

  /** The end of each running server's journal, for a failure report. */
  async journals(lines = 60): Promise<string> {
    const running = this.site.servers.filter(({ host }) => host.isRunning);
    const read = ['journalctl', '--output=short-precise', `--lines=${lines}`, `--unit=regent-${this.name}-*`, '--unit=ssh'];
    return (await Promise.all(running.map(({ host }) => host.run(read)))).map(({ stdout }) => stdout).join('\n');
  }
}
