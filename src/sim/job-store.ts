/**
 * The simulated `JobStore`: the ledger and the claims on the share, and the runs in each container. It has its own random generator and
 * sends no messages through `Network`, so that jobs do not change the rest of a seeded run.
 */
import { RegentError } from '../domain/errors.ts';
import type { RunReport } from '../domain/jobs/decide.ts';
import type { Job } from '../domain/jobs/job.ts';
import { Ledger, parseJob, type Append, type LedgerMark } from '../domain/jobs/ledger.ts';
import type { JobStore, Poll, RunOrder } from '../ports/job-store.ts';
import type { Node } from '../ports/node-shell.ts';
import type { SimContainer } from './containers.ts';
import type { Place } from './network.ts';
import type { Random } from './random.ts';
import type { SimWorld } from './world.ts';

/** The jobs' files on the share. It is immutable, so that an earlier value serves as a backup. */
export interface JobFiles {
  readonly head: number;
  readonly jobs: readonly Job[];
  readonly isRestored: boolean;
  /** By key: what settling the run yields. A claimed run is `lost` until it has an outcome. */
  readonly runs: ReadonlyMap<string, RunReport>;
}

export interface JobRules {
  readonly committed: (files: JobFiles) => void;
  /** Called when a daemon sends a start, and when the process begins. */
  readonly ordered: (order: RunOrder) => void;
  readonly started: (order: RunOrder, host: SimContainer) => void;
}

const callTimeoutMs = 5_000;

export class SimJobStore {
  files: JobFiles = { head: 0, jobs: [], isRestored: false, runs: new Map() };
  mark: LedgerMark | null = null;
  /** The wall clock's reading at virtual time 0. Changing it steps the clock. */
  epochMs = 1_767_225_635_000;
  /** Probability that a request or its response is lost, and that a read of the ledger is stale. */
  loss = 0;
  /** The range of a run's duration. */
  durationsMs: readonly [number, number] = [1_000, 8_000];
  /** The probability that a run fails, by job. */
  readonly failureRates = new Map<string, number>();
  /** Called before each request and before each response. It may kill the daemon. */
  onStep: ((from: Place, step: string) => void) | null = null;
  readonly #world: SimWorld;
  readonly #random: Random;
  readonly #rules: JobRules;
  /** What each container's supervisor remembers, by key. */
  readonly #known = new WeakMap<SimContainer, Map<string, RunReport>>();
  #stale = this.files;
  #reverts = 0;

  constructor(world: SimWorld, random: Random, rules: JobRules) {
    this.#world = world;
    this.#random = random;
    this.#rules = rules;
  }

  get nowMs(): number {
    return this.epochMs + Math.floor(this.#world.clock.now());
  }

  /** Replaces the files with an earlier copy. That takes a new mount, which no request in flight reaches. */
  revert(files: JobFiles): void {
    this.files = this.#stale = files;
    this.#reverts += 1;
  }

  port(from: Place): JobStore {
    const call = <T>(step: string, node: Node, act: (host: SimContainer) => T): Promise<T> => this.#call(from, step, node, act);
    return {
      nowMs: () => this.nowMs,
      read: (node) =>
        call('read', node, (host) => {
          this.#requireShare(host);
          const { head, jobs, isRestored } = this.#random.chance(this.loss) ? this.#stale : this.files;
          return new Ledger({ head, renames: [], ...(isRestored && { restoredThroughMs: 0 }) }, jobs.map(parseJob));
        }),
      append: (node, append) => call('append', node, (host) => this.#append(host, append)),
      readMark: async () => this.mark,
      saveMark: async (mark) => {
        this.onStep?.(from, 'mark');
        if (this.#world.store.inCharge !== from || this.#world.network.isDead(from)) throw new RegentError('REGENT_DEPOSED', 'not active');
        this.mark = mark;
      },
      readRenames: (node) => call('renames', node, () => []),
      start: (node, order) => {
        this.#rules.ordered(order);
        return call('start', node, (host) => this.#start(host, order));
      },
      poll: (node, poll) =>
        call('poll', node, (host) => ({
          reports: this.#report(host, poll),
          freeBytes: poll.isProbe && this.#hasShare(host) ? 2 ** 30 - 2 ** 28 * host.runs.length : null,
        })),
    };
  }

  #call<T>(from: Place, step: string, { taskId }: Node, act: (host: SimContainer) => T): Promise<T> {
    const { network, containers, clock } = this.#world;
    const [own, reverts] = [network.clockOf(from), this.#reverts];
    return new Promise((resolve, reject) => {
      this.onStep?.(from, step);
      if (network.isDead(from)) return;
      const fail = (): void => reject(new RegentError('REGENT_NODE_UNREACHABLE', `${taskId} does not respond`));
      const host = containers.all.get(taskId);
      if (host?.alive !== true && network.reaches(from, host?.agentId ?? from)) return void own.setTimeout(fail, 5);
      const timer = own.setTimeout(fail, callTimeoutMs);
      if (host === undefined || !network.reaches(from, taskId) || this.#random.chance(this.loss / 2)) return;
      const arrive = (): unknown => {
        if (!host.alive || reverts !== this.#reverts) return undefined;
        // A request waits in a frozen container, and takes effect long after its sender has given up.
        if (host.frozen) return clock.setTimeout(arrive, 1_000);
        const outcome = Promise.try(() => act(host));
        outcome.catch(() => undefined);
        this.onStep?.(from, `${step} response`);
        if (!network.reaches(taskId, from) || this.#random.chance(this.loss / 2)) return undefined;
        return own.setTimeout(
          () => {
            own.clearTimeout(timer);
            resolve(outcome);
          },
          this.#random.int(1, 20),
        );
      };
      clock.setTimeout(arrive, this.#random.int(1, this.#random.chance(this.loss) ? 12_000 : 40));
    });
  }

  #append(host: SimContainer, { number, commit, clearsRestore }: Append): void {
    this.#requireShare(host);
    if (number !== this.files.head + 1) throw new RegentError('REGENT_NODE_FAILED', `commit ${number} is not the next`);
    const kept = commit.isFull ? [] : this.files.jobs.filter(({ id }) => !commit.removed.includes(id));
    const jobs = [...new Map([...kept, ...commit.jobs].map((job) => [job.id, job])).values()];
    this.#stale = this.files;
    this.files = { ...this.files, head: number, jobs, isRestored: this.files.isRestored && !clearsRestore };
    this.#rules.committed(this.files);
  }

  #start(host: SimContainer, order: RunOrder): void {
    const { key } = order;
    const known = this.#knownTo(host);
    if (known.has(key) || !this.#hasLease(host) || !this.#hasShare(host) || this.files.runs.has(key)) return;
    this.#store(key, { status: 'lost' });
    this.#rules.started(order, host);
    known.set(key, { status: 'running' });
    host.runs = [...host.runs, key];
    const startedMs = this.nowMs;
    const finish = (): unknown => {
      if (!host.alive) return undefined;
      if (!this.#hasLease(host)) return this.#world.clock.setTimeout(finish, 1_000);
      const rate = this.failureRates.get(order.job);
      const status = rate !== undefined && this.#random.chance(rate) ? 'failed' : 'succeeded';
      const outcome = { status, reason: null, startedMs, endedMs: this.nowMs, hasResult: true } as const;
      if (this.#hasShare(host)) this.#store(key, outcome);
      host.runs = host.runs.filter((each) => each !== key);
      return known.set(key, outcome);
    };
    this.#world.clock.setTimeout(finish, this.#random.int(...this.durationsMs));
  }

  #report(host: SimContainer, { keys }: Poll): ReadonlyMap<string, RunReport> {
    const known = this.#knownTo(host);
    for (const key of keys.filter((each) => !known.has(each) && this.#hasShare(host))) {
      const report = this.files.runs.get(key) ?? { status: 'void' };
      this.#store(key, report);
      known.set(key, report);
    }
    return new Map([...known].filter(([key]) => keys.includes(key)));
  }

  #store(key: string, report: RunReport): void {
    this.files = { ...this.files, runs: new Map([...this.files.runs, [key, report]]) };
  }

  #knownTo(host: SimContainer): Map<string, RunReport> {
    const known = this.#known.get(host) ?? new Map<string, RunReport>();
    this.#known.set(host, known);
    return known;
  }

  #hasLease({ taskId, frozen }: SimContainer): boolean {
    return !frozen && this.#world.etcd.rightToldBy(taskId) !== undefined;
  }

  #hasShare({ agentId }: SimContainer): boolean {
    return this.#world.containers.share.isThere(agentId);
  }

  #requireShare(host: SimContainer): void {
    if (!this.#hasShare(host)) throw new RegentError('REGENT_NODE_FAILED', 'the shared storage does not answer');
  }
}
