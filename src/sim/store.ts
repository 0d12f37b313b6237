/** The simulated infra etcd: the daemon's state and lease, and the gateways' reports and leases. */
import { RegentError } from '../domain/errors.ts';
import {
  closing,
  isClosureConfirmed,
  mayReplace,
  initialRoute,
  type JupyterRoute,
  type GatewayReport,
} from '../domain/jupyter/jupyter-route.ts';
import type { NameTable } from '../domain/containers/naming.ts';
import { defaultCommands, type StoredCommands } from '../domain/changes/operator-commands.ts';
import type { Rollout } from '../domain/changes/rollout.ts';
import type { ClusterStore, LaunchIntent } from '../ports/cluster-store.ts';
import type { Network, Place } from './network.ts';
import type { VirtualClock } from './virtual-clock.ts';

export const storePlace = 'infra';
/** The election timeout, by which a new leader extends every lease, plus etcd's interval for expiring them. */
const leaseExtensionMs = 1_000;
/** TTL of a gateway's lease, and thus of its report. */
export const gatewayLeaseMs = 3_000;
const callTimeoutMs = 2_000;

interface Lease {
  readonly holder: Place;
  readonly revision: number;
  readonly ttlMs: number;
  untilMs: number;
}

export interface StoreRules {
  readonly daemonLeaseMs: number;
  /** The length of a lease that replaces an expired one. Default: `daemonLeaseMs`. */
  readonly regainedLeaseMs?: number;
  readonly intentDeleted: (taskId: string) => void;
}

export class SimStore {
  frameworkId: string | null = null;
  readonly intents = new Map<string, LaunchIntent>();
  names: NameTable = [];
  commands: StoredCommands = defaultCommands;
  rollout: Rollout | undefined;
  /** Rejects the daemon's writes while reads and leases keep working, as after enabling authentication or with a full disk. */
  refusesWrites = false;
  route: JupyterRoute = initialRoute;
  /** The latest report of each gateway process, with the lease that it is attached to. */
  readonly #reports = new Map<string, { readonly report: GatewayReport; readonly lease: string }>();
  /** Expiry times of the gateways' leases. */
  readonly #leases = new Map<string, number>();
  /** Number of upcoming gateway reports to reject. */
  refusedReports = 0;
  /** Whether the gateways' watches stay open but deliver nothing, as on a partitioned etcd member. */
  isMute = false;
  readonly #clock: VirtualClock;
  readonly #network: Network;
  readonly #rules: StoreRules;
  readonly #listeners = new Set<() => void>();
  /** The newest epoch whose closure was confirmed to a daemon. */
  confirmedEpoch = 0;
  readonly #secrets = new Map<string, string>();
  #lease: Lease | null = null;
  /** The daemon that was active last. */
  #lastActive: Place | null = null;
  #revision = 0;
  #leasesGranted = 0;

  constructor(clock: VirtualClock, network: Network, rules: StoreRules) {
    this.#clock = clock;
    this.#network = network;
    this.#rules = rules;
  }

  /** The active daemon; `null` if there is none. */
  get inCharge(): Place | null {
    return this.#lease !== null && this.#lease.untilMs > this.#clock.now() ? this.#lease.holder : null;
  }

  /** Calls the listener now and after every change. Returns a function that unsubscribes it. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    listener();
    return () => this.#listeners.delete(listener);
  }

  grantLease(ttlMs: number): string {
    const lease = String(++this.#leasesGranted);
    this.#leases.set(lease, this.#clock.now() + ttlMs);
    return lease;
  }

  /** Renews a gateway's lease and returns its TTL in seconds, or 0 if it has expired. */
  keepAlive(lease: string): number {
    if (!this.#lives(lease)) return 0;
    this.#leases.set(lease, this.#clock.now() + gatewayLeaseMs);
    return gatewayLeaseMs / 1000;
  }

  /** Revokes a gateway's lease, which also invalidates its report. */
  revokeLease(lease: string): void {
    this.#leases.delete(lease);
    this.#changed();
  }

  /** Stores a gateway's report, which is valid until its lease expires. */
  report(report: GatewayReport, lease: string): void {
    if (this.refusedReports > 0) {
      this.refusedReports -= 1;
      throw new Error('etcdserver: too many requests');
    }
    if (!this.#lives(lease)) throw new Error('etcdserver: requested lease not found');
    this.#reports.set(report.id, { report, lease });
    this.#changed();
  }

  reportOf(id: string): GatewayReport | null {
    const existing = this.#reports.get(id);
    return existing !== undefined && this.#lives(existing.lease) ? existing.report : null;
  }

  get revision(): number {
    return this.#revision;
  }

  /** The route as it is serialized in its key. */
  get routeText(): string {
    return JSON.stringify(this.route);
  }

  #lives(lease: string): boolean {
    return (this.#leases.get(lease) ?? 0) > this.#clock.now();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Revokes a dead daemon's lease at once, as a successor on the same host does. */
  revoke(holder: Place): void {
    if (this.#lease?.holder === holder) this.#lease = null;
  }

  /** Simulates the loss of the infra etcd's leader: requests wait for the election, and every live lease restarts afterwards. */
  elect(electionMs: number): void {
    const fromMs = this.#clock.now() + electionMs + leaseExtensionMs;
    for (const lease of this.#leases.keys()) if (this.#lives(lease)) this.#leases.set(lease, fromMs + gatewayLeaseMs);
    if (this.#lease !== null && this.inCharge !== null) this.#lease.untilMs = fromMs + this.#lease.ttlMs;
    this.#network.freeze(storePlace);
    this.#clock.setTimeout(() => this.#network.wake(storePlace), electionMs);
  }

  port(from: Place): ClusterStore {
    const { daemonLeaseMs, regainedLeaseMs = daemonLeaseMs } = this.#rules;
    let leaseMs = daemonLeaseMs;
    let lease: Lease | null = null;
    let aliveUntilMs = 0;
    let isClosed = false;
    const clock = this.#network.clockOf(from);
    const call = <T>(serve: () => T): Promise<T> =>
      this.#network.call(from, storePlace, serve, { timeoutMs: callTimeoutMs, code: 'REGENT_STORE_UNREACHABLE' });
    const write = (act: () => void): Promise<void> =>
      call(() => {
        if (lease === null || this.#lease !== lease || lease.untilMs <= this.#clock.now())
          throw new RegentError('REGENT_DEPOSED', 'another daemon is active, so nothing was written');
        if (this.refusesWrites) throw new RegentError('REGENT_STORE_UNREACHABLE', 'the infra etcd refused: permission denied');
        act();
        this.#revision += 1;
        this.#changed();
      });
    const take = async (isFree = (): boolean => this.inCharge === null): Promise<boolean> => {
      const requestedAtMs = clock.now();
      const taken = await call(() => {
        if (!isFree()) return false;
        this.#lastActive = from;
        this.#lease = { holder: from, revision: ++this.#revision, ttlMs: leaseMs, untilMs: this.#clock.now() + leaseMs };
        lease = this.#lease;
        return true;
      });
      if (taken) aliveUntilMs = requestedAtMs + leaseMs;
      return taken;
    };
    const keepAlive = (callbacks: Parameters<ClusterStore['acquireLease']>[0]): void => {
      const expire = (why: string): void => {
        if (isClosed) return;
        if (callbacks.mayRegain?.() !== true) return callbacks.onDeposed(why);
        aliveUntilMs = 0;
        leaseMs = regainedLeaseMs;
        take(() => !isClosed && this.#lastActive === from).then(
          (isTaken) => {
            if (!isTaken) return callbacks.onDeposed(why);
            keepAlive(callbacks);
            callbacks.onRegained?.();
          },
          () => expire(why),
        );
      };
      const renew = (): void => {
        if (isClosed) return;
        const requestedAtMs = clock.now();
        call(() => {
          if (this.#lease !== lease || lease === null || lease.untilMs <= this.#clock.now()) return false;
          lease.untilMs = this.#clock.now() + leaseMs;
          return true;
        }).then(
          (kept) => {
            if (isClosed) return;
            if (!kept) {
              lease = null;
              return expire('the lease expired');
            }
            aliveUntilMs = requestedAtMs + leaseMs;
            clock.setTimeout(renew, daemonLeaseMs / 3);
          },
          () => {
            if (isClosed) return;
            if (clock.now() > aliveUntilMs) expire('the infra etcd was away for longer than the lease lasts');
            else clock.setTimeout(renew, daemonLeaseMs / 6);
          },
        );
      };
      clock.setTimeout(renew, daemonLeaseMs / 3);
    };
    return {
      acquireLease: async (callbacks) => {
        while (!(await take())) {
          await new Promise<void>((resolve) => clock.setTimeout(resolve, 200));
          callbacks.signal.throwIfAborted();
        }
        keepAlive(callbacks);
      },
      holdsLease: () => lease !== null && clock.now() < aliveUntilMs - leaseMs / 10,
      load: () =>
        call(() => ({
          generation: String(this.#revision),
          frameworkId: this.frameworkId,
          intents: [...this.intents.values()],
          names: this.names,
          route: this.route,
          commands: this.commands,
          ...(this.rollout !== undefined && { rollout: this.rollout }),
        })),
      peek: () => call(() => ({ route: this.route, intents: [...this.intents.values()], commands: this.commands })),
      saveFrameworkId: (frameworkId) =>
        write(() => {
          this.frameworkId = frameworkId;
        }),
      saveIntent: (intent) =>
        write(() => {
          this.intents.set(intent.taskId, intent);
        }),
      deleteIntent: (taskId) =>
        write(() => {
          this.#rules.intentDeleted(taskId);
          this.intents.delete(taskId);
        }),
      saveNames: (names) =>
        write(() => {
          this.names = names;
        }),
      saveCommands: (commands) =>
        write(() => {
          this.commands = commands;
        }),
      saveRollout: (rollout) =>
        write(() => {
          this.rollout = rollout;
        }),
      readRoute: () => call(() => this.route),
      replaceRoute: (expected, next) =>
        write(() => {
          if (JSON.stringify(this.route) === JSON.stringify(next)) return;
          if (JSON.stringify(this.route) !== JSON.stringify(expected) || !mayReplace(this.route, next)) {
            throw new RegentError('REGENT_EXPOSURE_CHANGED', `epoch ${this.route.epoch} stands where epoch ${expected.epoch} was expected`);
          }
          this.route = next;
        }),
      awaitGateways: (epoch, signal) =>
        this.#network.call(
          from,
          storePlace,
          () =>
            new Promise<readonly GatewayReport[]>((resolve) => {
              let isDone = false;
              const check = (): void => {
                if (isDone) return;
                const reports = [...this.#reports.values()].filter((entry) => this.#lives(entry.lease)).map(({ report }) => report);
                if (!isClosureConfirmed(epoch, reports)) return;
                isDone = true;
                stop();
                this.confirmedEpoch = Math.max(this.confirmedEpoch, epoch);
                resolve(reports);
              };
              let stop = (): void => undefined;
              stop = this.listen(() => this.#clock.setTimeout(check, 0));
              // Lease expiry notifies no listener, so it must be polled.
              const tick = (): void => {
                check();
                if (!isDone && !signal.aborted && !this.#network.isDead(from)) this.#clock.setTimeout(tick, 200);
              };
              tick();
              signal.addEventListener('abort', () => stop());
            }),
          { timeoutMs: 60_000, code: 'REGENT_STORE_UNREACHABLE', signal },
        ),
      secret: async (name, create) => {
        const created = await create();
        return call(() => {
          const existing = this.#secrets.get(name) ?? created;
          this.#secrets.set(name, existing);
          return existing;
        });
      },
      replaceSecret: (name, secret) => write(() => void this.#secrets.set(name, secret)),
      erase: () =>
        write(() => {
          if (this.route.container !== null) this.route = closing(this.route);
          this.intents.clear();
          this.frameworkId = null;
          this.names = [];
          this.commands = defaultCommands;
          this.rollout = undefined;
        }),
      close: async () => {
        isClosed = true;
        if (this.#lease === lease) this.#lease = null;
        lease = null;
      },
    };
  }
}
