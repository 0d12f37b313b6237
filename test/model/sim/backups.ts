/**
 * Each daemon's backups statechart, a repository, the faults that concern only backups, and their invariants. They have their own generator
 * and timers, and only observe the cluster, so they change nothing else in a simulation run.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import { backupStatusOf, composeBackups } from '../../../src/composition.ts';
import { expiredBackups, type Backup, type BackupHistory, type BackupPolicy } from '../../../src/domain/backup/backups.ts';
import type { RegentEvent } from '../../../src/domain/events/catalog.ts';
import { Queues } from '../../../src/domain/queues.ts';
import type { BackupStore } from '../../../src/ports/backup-store.ts';
import { Network, type Place } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import type { SimWorld } from '../../../src/sim/world.ts';

const minuteMs = 60_000;
const tickMs = 5_000;
/** The manual's promises: the longest wait for a degraded cluster, and for a backup without progress. */
const healthWaitMs = 3 * minuteMs;
const stallMs = 60 * minuteMs;
/** A minute for noticing a step of the clock, and time for the store. */
const marginMs = 100_000;
/** This long after an interruption, restic has had SIGKILL. Even if it has not exited, it can no longer change the repository. */
const killMs = 4_000;
const repository = '/backups';

/** What backups observe of the cluster. */
export interface BackupSite {
  readonly activeDaemon: () => Place | null;
  readonly network: Pick<Network, 'isDead' | 'isFrozen'>;
  readonly isHealthy: () => boolean;
  /** Whether the faults of backups may occur now. */
  readonly isFaulty: () => boolean;
  readonly log: (sentence: string) => void;
  readonly violated: (sentence: string) => void;
}

interface Daemon {
  readonly actor: ActorRefFrom<ReturnType<typeof composeBackups>>;
  /** The call that uses the repository. */
  call: { readonly isScheduled: boolean; readonly signal: AbortSignal } | null;
  hasLostWrite: boolean;
  readonly requests: Set<string>;
}

const isFailing = (history: BackupHistory | null): boolean => (history?.lastFailure?.atMs ?? 0) > (history?.lastSuccess?.atMs ?? 0);

export class SimBackups {
  /** Its owner advances it. */
  readonly clock = new VirtualClock();
  /** The complete backups in the configured repository. Ids count up in the true order. */
  backups: readonly Backup[] = [];
  history: BackupHistory | null = null;
  readonly #site: BackupSite;
  readonly #random: Random;
  readonly #network: Network;
  readonly #daemons = new Map<Place, Daemon>();
  #policy: BackupPolicy = { repository, intervalMs: null, time: null, keep: 'all' };
  #active: Daemon | undefined;
  #epochMs = 1_800_000_000_000;
  #count = 0;
  #isHealthy = false;
  #isUnmounted = false;
  /** How long an active daemon has been idle since the last backup or reported failure, and how much longer it may await health. */
  #idle = { ms: 0, graceMs: healthWaitMs };

  constructor(site: BackupSite, seed: number) {
    this.#site = site;
    this.#random = new Random(seed ^ 0xbac5);
    this.#network = new Network(this.clock, this.#random);
  }

  get #wallMs(): number {
    return this.#epochMs + this.clock.now();
  }

  get #newest(): Backup | undefined {
    return this.backups.toSorted((a, b) => Number(b.id) - Number(a.id))[0];
  }

  /** @param faultChance the probability of each kind of fault, per 5 s in which faults may occur */
  begin(intervalMs: number, faultChance: number): void {
    const random = this.#random;
    const time = random.pick([null, { plainTime: '00:20', timeZone: 'UTC' }]);
    this.#policy = { repository, intervalMs, time, keep: random.pick(['1', '1', '3', '1d']) };
    const tick = (): void => {
      this.#followDaemons();
      this.#checkIdleness(intervalMs);
      const strikes = (): boolean => this.#site.isFaulty() && random.chance(faultChance);
      this.#isUnmounted = this.#isUnmounted ? this.#site.isFaulty() && !strikes() : strikes() && random.chance(0.3);
      if (strikes()) this.#stepClock(random.pick([-1, 1]) * random.int(1, random.pick([intervalMs, 5 * intervalMs, 400 * 86_400_000])));
      if (strikes()) this.#request();
      this.clock.setTimeout(tick, tickMs);
    };
    tick();
  }

  /** Begins a planned stop of the active daemon, which may postpone a due backup. */
  stopDaemon(): void {
    this.#active?.actor.send({ type: 'daemon.stopping' });
    this.#idle.graceMs = healthWaitMs;
  }

  /** Describes what is wrong long after the last fault; `null` if nothing is. */
  failedCheck(): string | null {
    const { intervalMs, keep } = this.#policy;
    if (this.#active?.requests.size !== 0) return 'a requested backup has no answer';
    if (this.#wallMs - (this.#newest?.atMs ?? 0) > (intervalMs ?? 0) + marginMs) return 'backups have not resumed';
    if (this.history?.lastSuccess == null || (this.#active.call === null && isFailing(this.#active.actor.getSnapshot().context.history)))
      return 'a failure is still reported';
    const kept = this.backups.filter(({ isScheduled }) => isScheduled).length;
    return kept > Number(keep) + 1 ? `${kept} scheduled backups are kept` : null;
  }

  #stepClock(byMs: number): void {
    this.#epochMs += byMs;
    this.#site.log(`the wall clock jumps by ${byMs} ms`);
    // A new daemon that has yet to list the backups can tell the last one's age only from the new time.
    const ageMs = Math.max(0, this.#wallMs - (this.#newest?.atMs ?? 0));
    if (this.#active?.actor.getSnapshot().context.due === null) this.#idle.ms = Math.min(this.#idle.ms, ageMs);
  }

  #request(): void {
    const daemon = this.#active;
    if (daemon?.actor.getSnapshot().status !== 'active') return;
    const id = `request-${this.clock.now()}`;
    const kind = this.#random.pick(['manual', 'adHoc'] as const);
    daemon.requests.add(id);
    daemon.actor.send({
      type: 'backup.request',
      job: { id, kind, repository: kind === 'manual' ? repository : this.#random.pick([repository, '/other']) },
    });
    const withdraw = (): unknown => daemon.requests.delete(id) && daemon.actor.send({ type: 'backup.withdraw', id });
    if (this.#random.chance(0.3)) this.clock.setTimeout(withdraw, this.#random.int(1, 20_000));
  }

  #followDaemons(): void {
    const { network, activeDaemon, isHealthy } = this.#site;
    this.#isHealthy = isHealthy();
    for (const place of this.#daemons.keys()) {
      if (network.isDead(place)) this.#network.end(place);
      else if (network.isFrozen(place)) this.#network.freeze(place);
      else this.#network.wake(place);
    }
    const place = activeDaemon();
    if (place === null || this.#daemons.has(place) || network.isDead(place)) return;
    const { call, hasLostWrite } = this.#active ?? {};
    if (call?.isScheduled === true && !call.signal.aborted && hasLostWrite === false && !isFailing(this.history))
      this.#site.violated('a daemon was lost during a due backup, and no failure is reported');
    if (isFailing(this.history) || hasLostWrite === true || this.#newest?.id !== this.history?.lastSuccess?.id) this.#resetIdleness();
    else this.#trustNewestDate();
    this.#start(place);
  }

  /** A new daemon has only the stored date to tell the last backup's age. A date in the future tells it nothing. */
  #trustNewestDate(): void {
    const newest = this.#newest;
    if (newest !== undefined && newest.atMs <= this.#wallMs) this.#idle.ms = Math.min(this.#idle.ms, this.#wallMs - newest.atMs);
  }

  #resetIdleness(): void {
    this.#idle = { ms: 0, graceMs: healthWaitMs };
  }

  #checkIdleness(intervalMs: number): void {
    const place = this.#site.activeDaemon();
    if (place === null || this.#network.isDead(place) || this.#network.isFrozen(place)) return;
    if (this.#active?.call !== null || this.#active.actor.getSnapshot().status !== 'active') return;
    if (this.#idle.ms >= intervalMs && !this.#isHealthy && this.#idle.graceMs > 0) this.#idle.graceMs -= tickMs;
    else this.#idle.ms += tickMs;
    if (this.#idle.ms > intervalMs + marginMs) this.#site.violated('a due backup is neither taken nor reported as failed');
  }

  #start(place: Place): void {
    const clock = this.#network.clockOf(place);
    const pause = (ms: number): Promise<unknown> => new Promise((resolve) => clock.setTimeout(() => resolve(null), ms));
    const holdsLease = (): boolean => this.#site.activeDaemon() === place;
    const host = { holdsLease, isHealthy: () => this.#isHealthy, pause, writes: new Queues() };
    const port = this.#port(() => daemon, holdsLease, pause);
    const machine = composeBackups(port, () => ({ wallMs: this.#wallMs, uptimeMs: clock.now() }), host);
    const actor = createActor(machine, { id: 'backups', input: this.#policy, clock });
    const daemon: Daemon = { actor, call: null, hasLostWrite: false, requests: new Set() };
    actor.subscribe({ error: (error) => this.#site.violated(`the backups of ${place} failed: ${String(error)}`) });
    actor.on('backup.answered', ({ id }) => void daemon.requests.delete(id));
    actor.on('decision', (event) => this.#reported(place, daemon, event));
    this.#daemons.set(place, (this.#active = daemon));
    actor.start();
  }

  #reported(place: Place, daemon: Daemon, { code, sentence }: RegentEvent): void {
    this.#site.log(`${place}: ${sentence}`);
    daemon.hasLostWrite ||= code === 'store.write_failed';
    const { context } = daemon.actor.getSnapshot();
    const isShown = isFailing(backupStatusOf(context, false));
    if (code === 'backup.failed' && context.job?.kind !== 'adHoc') {
      if (!isShown) this.#site.violated('the status hides a failed backup');
      if (daemon === this.#active) this.#resetIdleness();
    }
    if (code === 'backup.completed' && context.job?.repository === repository && isShown)
      this.#site.violated('the status hides a successful backup');
  }

  #port(daemon: () => Daemon, holdsLease: () => boolean, pause: (ms: number) => Promise<unknown>): BackupStore {
    const [random, { isFaulty, violated }] = [this.#random, this.#site];
    const isStruck = (chance: number): boolean => isFaulty() && random.chance(chance);
    let listed: readonly Backup[] = [];
    const useStore = async (): Promise<void> => {
      await pause(isStruck(0.02) ? 12_000 : 5);
      if (isStruck(0.05) || !holdsLease()) throw new Error('the infra etcd is unreachable');
    };
    /** restic takes a moment to exit when it is interrupted. */
    const work = async (signal: AbortSignal): Promise<void> => {
      await pause(random.int(500, 3_000));
      signal.throwIfAborted();
      if (isStruck(0.02)) throw new Error('restic failed');
    };
    /** A call that waits for a frozen mount never returns. */
    const hang = (signal: AbortSignal, deadlineMs: number): Promise<never> => {
      void pause(deadlineMs + minuteMs).then(() => signal.aborted || violated('a backup hangs, and no failure is reported'));
      return new Promise(() => undefined);
    };
    const useRepository = async <T>(isScheduled: boolean, signal: AbortSignal, use: () => Promise<T>): Promise<T> => {
      signal.throwIfAborted();
      if (daemon().call !== null) violated('a daemon runs two backups at once');
      daemon().call = { isScheduled, signal };
      const release = (): unknown => daemon().call?.signal === signal && (daemon().call = null);
      signal.addEventListener('abort', () => void pause(killMs).then(release));
      return use().finally(release);
    };
    return {
      loadHistory: () => useStore().then(() => this.history),
      saveHistory: (history) => useStore().then(() => void (this.history = history)),
      list: (signal) =>
        (isStruck(0.02) ? hang(signal, stallMs) : work(signal)).then(() => {
          if (this.#isUnmounted) throw new Error('no repository');
          // The daemon reads its clock now, when a date that was in the future at its start may have passed.
          if (daemon() === this.#active) this.#trustNewestDate();
          return this.backups.toReversed();
        }),
      save: (job, mustExist, onProgress, signal) =>
        useRepository(job.kind === 'scheduled', signal, async () => {
          const backup = {
            id: String(++this.#count),
            cluster: 'sim',
            clusterId: 'sim',
            atMs: this.#wallMs,
            bytes: 1,
            isScheduled: job.kind === 'scheduled',
          };
          if (this.#isUnmounted && job.kind === 'scheduled' && !mustExist && this.history?.location === repository && holdsLease())
            violated('the repository is created again on the mount point of a missing disk');
          if (this.#isUnmounted) throw new Error('no repository');
          if (isStruck(0.02)) await hang(signal, stallMs);
          const stepMs = isStruck(0.1) ? random.pick([minuteMs, minuteMs, stallMs / 2]) : 0;
          for (let step = 1; step <= 3; step += 1) {
            await pause(stepMs).then(() => work(signal));
            onProgress(step);
          }
          if (job.repository === repository) this.backups = [...this.backups, backup];
          if (job.repository === repository && holdsLease()) this.#resetIdleness();
          listed = job.repository === repository ? this.backups : [];
          return { ...backup, warnings: [] };
        }),
      expire: (latest, keep, signal) =>
        useRepository(false, signal, async () => {
          await work(signal);
          const ids = expiredBackups(listed, latest, keep).map(({ id }) => id);
          if (ids.includes(this.#newest?.id ?? '')) violated('retention deletes the newest backup');
          if (listed.some(({ id, isScheduled }) => isScheduled !== true && ids.includes(id))) violated('retention deletes a manual backup');
          this.backups = this.backups.filter(({ id }) => !ids.includes(id));
          return ids;
        }),
    };
  }
}

/** Adds backups to a simulated cluster. */
export function backupsOf(world: SimWorld, seed: number): SimBackups {
  const site: BackupSite = {
    activeDaemon: () => world.store.inCharge,
    network: world.network,
    isHealthy: () => world.leader !== null,
    isFaulty: () => world.lastFaultMs > 0 && world.clock.now() - world.lastFaultMs < 30_000,
    log: (sentence) => world.log('backups', sentence),
    violated: (sentence) => world.violated(sentence),
  };
  const backups = new SimBackups(site, seed);
  world.observerClocks.push(backups.clock);
  return backups;
}
