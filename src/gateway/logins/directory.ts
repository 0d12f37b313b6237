/** A gateway's copy of the accounts. It stays in use while the infra etcd is unreachable, so that sessions go on. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { createEtcdJsonClient, type EtcdServers } from '../../adapters/clients/etcd-json.ts';
import { LoginStore, type GatewayRecord, type LoginSnapshot } from '../../adapters/clients/login-store.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent, type EventCode, type EventFields } from '../../domain/events/catalog.ts';
import type { Logins } from '../../domain/logins/state.ts';
import { attempt } from '../../util/attempt.ts';
import { retry, withTimeout } from '../../util/wait.ts';
import { keySource, type KeySource } from './key-source.ts';

export interface DirectoryOptions {
  readonly endpoints: EtcdServers;
  readonly clusterName: string;
  /** The cluster's first login key, and the file that it came from. */
  readonly key: string;
  readonly keyFile: string | undefined;
  readonly id: string;
  readonly port: number;
  readonly log: (event: string, detail?: Readonly<Record<string, unknown>>) => void;
}

const requestTimeoutMs = 1_500;
const retryMs = 500;
/** Events wait in a ring of keys, so that they stay bounded while no daemon takes them. */
const eventSlots = 100;
/** After a longer outage of the infra etcd, an event is only in the gateway's own log. */
const eventRetryMs = 300_000;
const maxRefusalsPerMinute = 60;

export class Directory {
  /** `null` until the accounts have been read, and if they are unreadable. */
  logins: Logins | null = null;
  /** Runs after each change, before the gateway confirms it. */
  onChange: () => void = () => {};
  readonly #options: DirectoryOptions & { readonly store: LoginStore };
  readonly #self: Omit<GatewayRecord, 'version'>;
  readonly #findKey: KeySource;
  /** `null` until the source has confirmed a key, because the first one may have been replaced. */
  #keyId: string | null = null;
  #snapshot: LoginSnapshot | null = null;
  #watch: { stop(): void } | undefined;
  #confirming: Promise<void> = Promise.resolve();
  #isStopped = false;
  #lastProblem = '';
  #events = 0;
  #refusals = { minute: 0, count: 0 };

  constructor(options: DirectoryOptions) {
    const store = new LoginStore(createEtcdJsonClient(options.endpoints, requestTimeoutMs), options.clusterName, options.key);
    this.#options = { ...options, store };
    const bootId = attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()) ?? '';
    this.#self = { name: `${hostname()}:${options.port}`, host: hostname(), bootId, pid: process.pid };
    this.#findKey = keySource(options.key, options.keyFile);
  }

  /** The current login key. */
  get key(): string {
    return this.#options.store.key.secret;
  }

  /** Registers this gateway, and then follows the accounts. In this order, no removal overlooks a gateway that has the old ones. */
  async start(): Promise<void> {
    await this.#confirm();
    this.#follow();
  }

  #follow(): void {
    if (this.#isStopped) return;
    this.#watch = this.#options.store.follow(
      (snapshot) => (snapshot.keyId === this.#keyId ? this.#apply(snapshot) : void this.#changeKey(snapshot.keyId)),
      (reason) => this.#warn(reason),
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#watch?.stop();
    this.logins = null;
    this.onChange();
    const deleted = this.#confirming.then(() => this.#options.store.deleteGateway(this.#options.id));
    await withTimeout(deleted, 2_000).catch(() => undefined);
  }

  /**
   * Changes the stored accounts. Resolves when this gateway has seen the change, so that the user's next request finds it.
   * @throws as `LoginStore.update` does
   */
  async update(change: (logins: Logins) => Logins): Promise<Logins> {
    const after = await this.#options.store.update(change);
    const wanted = JSON.stringify(after);
    for (let waitedMs = 0; waitedMs < 1_000 && JSON.stringify(this.logins) !== wanted; waitedMs += 20) await delay(20);
    return after;
  }

  /** Logs an event, and leaves it for the daemon. Refusals are limited here, unless the throttle already limits them. */
  report<Code extends EventCode>(code: Code, fields: EventFields<NoInfer<Code>>, isThrottled = false): void {
    const minute = Math.floor(Date.now() / 60_000);
    if (code === 'login.refused' && !isThrottled) {
      this.#refusals = { minute, count: this.#refusals.minute === minute ? this.#refusals.count + 1 : 1 };
      if (this.#refusals.count > maxRefusalsPerMinute) return;
    }
    const { store, id, log } = this.#options;
    const event = createEvent(code, fields);
    log(event.sentence, { code, fields });
    const slot = `${id}-${this.#events++ % eventSlots}`;
    retry(() => store.putEvent(slot, event), eventRetryMs, 10 * retryMs).catch((error: unknown) => this.#warn(errorMessageOf(error)));
  }

  /** Switches to another login key. Admits no user until it has the key that the accounts name, and has read them again. */
  async #changeKey(id: string): Promise<void> {
    if (this.#watch === undefined) return;
    this.#watch.stop();
    this.#watch = undefined;
    this.#keyId = null;
    this.#snapshot = null;
    this.logins = null;
    this.onChange();
    try {
      this.#options.store.key = await this.#findKey(id);
      this.#keyId = id;
    } catch (error) {
      this.#warn(errorMessageOf(error));
      await delay(retryMs);
    }
    this.#follow();
  }

  #apply(snapshot: LoginSnapshot): void {
    const { store, id } = this.#options;
    if (this.#snapshot === null)
      for (const [other, record] of snapshot.gateways)
        if (other !== id && this.#hasExited(record)) store.deleteGateway(other).catch(() => undefined);
    if (snapshot.version !== this.#snapshot?.version) {
      this.logins = snapshot.logins;
      this.onChange();
    }
    this.#snapshot = snapshot;
    this.#lastProblem = '';
    if (snapshot.gateways.get(id)?.version !== snapshot.version) void this.#confirm();
  }

  #hasExited({ host, bootId, pid }: GatewayRecord): boolean {
    if (host !== this.#self.host) return false;
    try {
      return bootId !== this.#self.bootId || !process.kill(pid, 0);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ESRCH';
    }
  }

  #confirm(): Promise<void> {
    const { store, id } = this.#options;
    return (this.#confirming = this.#confirming.then(async () => {
      while (!this.#isStopped) {
        try {
          return await store.putGateway(id, { ...this.#self, version: this.#snapshot?.version ?? null });
        } catch (error) {
          this.#warn(errorMessageOf(error));
          await delay(retryMs);
        }
      }
    }));
  }

  #warn(error: string): void {
    if (error !== this.#lastProblem) this.#options.log('cannot reach the accounts; retrying', { error });
    this.#lastProblem = error;
  }
}
