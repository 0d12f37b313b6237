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
import type { ChosenSurvivor } from '../domain/etcd/recovery-survey.ts';
import type { ClusterStore, LaunchIntent } from '../ports/cluster-store.ts';
import type { Network, Place } from './network.ts';
import type { VirtualClock } from './virtual-clock.ts';

export const storePlace = 'infra';
/** The election timeout, by which a new leader extends every lease, plus etcd's interval for expiring them. */
const leaseExtensionMs = 1_000;
/** TTL of a gateway's lease, and thus of its report. */
export const gatewayLeaseMs = 3_000;
const callTimeoutMs = 2_000;
/** Polling stands in for a standby's watch of the lock. */
const lockPollMs = 150;

interface Lease {
  readonly ttlMs: number;
  untilMs: number;
}

/** The daemon's key. It exists while its lease lives. */
interface Lock {
  readonly holder: Place;
  readonly createRevision: number;
  readonly lease: string;
}

export interface StoreRules {
  readonly intentDeleted: (taskId: string) => void;
}

export class SimStore {
  frameworkId: string | null = null;
  readonly intents = new Map<string, LaunchIntent>();
  names: NameTable = [];
  commands: StoredCommands = defaultCommands;
  rollout: Rollout | undefined;
  marker: string | undefined;
  hasServed = false;
  /** Every survivor that was stored, the current one last. */
  survivors: readonly ChosenSurvivor[] = [];
  /** Rejects the daemon's writes while reads and leases keep working, as after enabling authentication or with a full disk. */
  refusesWrites = false;
  /** Rejects only the writes of operator commands, which delays them beyond later writes. */
  refusesCommands = false;
  route: JupyterRoute = initialRoute;
  /** The latest report of each gateway process, with the lease that it is attached to. */
  readonly #reports = new Map<string, { readonly report: GatewayReport; readonly lease: string }>();
  readonly #leases = new Map<string, Lease>();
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
  /** The latest lock, even if it has expired. */
  #lock: Lock | null = null;
  #revision = 0;
  #leasesGranted = 0;

  constructor(clock: VirtualClock, network: Network, rules: StoreRules) {
    this.#clock = clock;
    this.#network = network;
    this.#rules = rules;
  }

  /** The active daemon; `null` if there is none. */
  get inCharge(): Place | null {
    return this.#lock !== null && this.#lives(this.#lock.lease) ? this.#lock.holder : null;
  }

  /** Calls the listener now and after every change. Returns a function that unsubscribes it. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    listener();
    return () => this.#listeners.delete(listener);
  }

  grantLease(ttlMs: number): string {
    const lease = String(++this.#leasesGranted);
    this.#leases.set(lease, { ttlMs, untilMs: this.#clock.now() + ttlMs });
    return lease;
  }

  /** Renews a lease and returns its TTL in seconds, or 0 if it has expired. */
  keepAlive(id: string): number {
    const lease = this.#leases.get(id);
    if (lease === undefined || !this.#lives(id)) return 0;
    lease.untilMs = this.#clock.now() + lease.ttlMs;
    return lease.ttlMs / 1000;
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
    return (this.#leases.get(lease)?.untilMs ?? 0) > this.#clock.now();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Revokes a dead daemon's lease at once, as a successor on the same host does. */
  revoke(holder: Place): void {
    if (this.#lock?.holder === holder) this.#leases.delete(this.#lock.lease);
  }

  /** Simulates the loss of the infra etcd's leader: requests wait for the election, and every live lease restarts afterwards. */
  elect(electionMs: number): void {
    const fromMs = this.#clock.now() + electionMs + leaseExtensionMs;
    for (const [id, lease] of this.#leases) if (this.#lives(id)) lease.untilMs = fromMs + lease.ttlMs;
    this.#network.freeze(storePlace);
    this.#clock.setTimeout(() => this.#network.wake(storePlace), electionMs);
  }

  port(from: Place): ClusterStore {
    let taken: Lock | null = null;
    let held: Lock | null = null;
    let heldUntilMs = 0;
    const clock = this.#network.clockOf(from);
    const call = <T>(serve: () => T, timeoutMs = callTimeoutMs): Promise<T> =>
      this.#network.call(from, storePlace, serve, { timeoutMs, code: 'REGENT_STORE_UNREACHABLE' });
    const whileLocked = (act: () => void): Promise<void> => {
      const expected = held?.createRevision;
      return call(() => {
        if (this.inCharge === null || this.#lock?.createRevision !== expected)
          throw new RegentError('REGENT_DEPOSED', 'another daemon is active, so nothing was written');
        act();
      });
    };
    const write = (act: () => void): Promise<void> =>
      whileLocked(() => {
        if (this.refusesWrites) throw new RegentError('REGENT_STORE_UNREACHABLE', 'the infra etcd refused: permission denied');
        act();
        this.#revision += 1;
        this.#changed();
      });
    /** As in etcd, a key that still exists keeps its create revision. */
    const putLock = (lease: string): Lock => {
      if (!this.#lives(lease)) throw new Error('etcdserver: requested lease not found');
      const existing = this.inCharge === null ? null : this.#lock;
      return (this.#lock = { holder: from, createRevision: existing?.createRevision ?? ++this.#revision, lease });
    };
    const takeIf = async (isFree: () => boolean, lease: string): Promise<boolean> => {
      const lock = await call(() => (isFree() ? putLock(lease) : null));
      taken = lock ?? taken;
      return lock !== null;
    };
    return {
      lock: {
        now: () => clock.now(),
        grant: (ttlMs) => call(() => this.grantLease(ttlMs)),
        renew: (lease, timeoutMs) => call(() => this.keepAlive(lease) * 1000, timeoutMs),
        take: (lease) => takeIf(() => this.inCharge === null, lease),
        retake: (lease) => takeIf(() => this.#lock?.holder === from, lease),
        attach: (lease) => whileLocked(() => void putLock(lease)),
        awaitRelease: async (signal) => {
          while (!signal.aborted && (await call(() => this.inCharge !== null)))
            await new Promise<void>((resolve) => clock.setTimeout(resolve, lockPollMs));
        },
        hold: (_, untilMs) => void ([held, heldUntilMs] = [taken, untilMs]),
        drop: () => void (held = taken = null),
        // No other program changes the simulated keys.
        listen: () => undefined,
      },
      holdsLease: () => held !== null && clock.now() < heldUntilMs,
      load: () =>
        call(() => ({
          generation: String(this.#revision),
          frameworkId: this.frameworkId,
          intents: [...this.intents.values()],
          names: this.names,
          route: this.route,
          commands: this.commands,
          ...(this.rollout !== undefined && { rollout: this.rollout }),
          ...(this.marker !== undefined && { marker: this.marker }),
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
          if (this.refusesCommands) throw new RegentError('REGENT_STORE_UNREACHABLE', 'etcdserver: request timed out');
          this.commands = commands;
        }),
      saveRollout: (rollout) =>
        write(() => {
          this.rollout = rollout;
        }),
      saveMarker: (marker) => write(() => void (this.marker = marker)),
      saveSurvivor: (survivor) => write(() => void (this.survivors = [...this.survivors, survivor])),
      readSurvivor: () => call(() => this.survivors.at(-1) ?? null),
      hasServed: () => call(() => this.hasServed),
      forgetServed: () => write(() => void (this.hasServed = false)),
      readRoute: () => call(() => this.route),
      replaceRoute: (expected, next) =>
        write(() => {
          if (JSON.stringify(this.route) === JSON.stringify(next)) return;
          if (JSON.stringify(this.route) !== JSON.stringify(expected) || !mayReplace(this.route, next)) {
            throw new RegentError('REGENT_EXPOSURE_CHANGED', `epoch ${this.route.epoch} stands where epoch ${expected.epoch} was expected`);
          }
          this.route = next;
          this.hasServed ||= next.container !== null;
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
          this.survivors = [];
          this.hasServed = false;
          this.marker = undefined;
        }),
      close: async () => {
        held = taken = null;
        this.revoke(from);
      },
    };
  }
}
