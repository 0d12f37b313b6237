/** Simulated kernels: the containers' supervisors and watchdogs, the serving Jupyter that places them, and their invariants. */
import { isFenced, isNewerVersion, runsUntilMs, type RosterVersion, type VersionedRoster } from '../domain/jupyter/kernel-lease.ts';
import { servingLeasePollMs } from '../domain/jupyter/serving-lease.ts';
import type { SimContainer } from './containers.ts';
import { Random } from './random.ts';
import { quiet } from './virtual-clock.ts';
import type { SimWorld } from './world.ts';

/** One process. A replacement has the same id. */
export interface SimKernel {
  readonly id: string;
  readonly host: SimContainer;
  /** Number of cells that it has started, which stands in for its variables. */
  cells: number;
  /** When the running cell finishes; `null` while the kernel is idle. */
  busyUntilMs: number | null;
  /** Why its save fails altogether: it is not an IPython kernel, or the save raises an error. */
  saveFault?: 'language' | 'error' | undefined;
}

/** A kernel's record in the share. */
interface KernelRecord {
  readonly taskId: string;
  readonly savedCells: number;
}

interface Supervisor {
  /** The expiry of the kernel lease, by the container's clock. */
  untilMs: number;
  /** The epoch of the newest Jupyter that has attached. Older ones cannot start kernels. */
  epoch: RosterVersion;
}

const kernelIds = ['a', 'b', 'c'];

export class SimKernels {
  /** Probability that an idle kernel starts a cell in each half second. */
  cellRate = 0.02;
  readonly #world: SimWorld;
  readonly #violated: (sentence: string) => void;
  readonly #random: Random;
  readonly #records = new Map<string, KernelRecord>();
  readonly #supervisors = new Map<SimContainer, Supervisor>();
  /** The kernel processes in living containers, oldest first. */
  #instances: readonly SimKernel[] = [];

  constructor(world: SimWorld, seed: number, violated: (sentence: string) => void) {
    this.#world = world;
    this.#violated = violated;
    this.#random = new Random(seed);
    const tick = (): unknown => {
      this.#tick();
      world.clock.setTimeout(tick, servingLeasePollMs);
      return quiet;
    };
    world.clock.setTimeout(tick, servingLeasePollMs);
  }

  get running(): readonly SimKernel[] {
    return this.#instances.filter(({ host }) => this.#hasLease(host));
  }

  /** Starts missing kernels and replaces fenced ones, as the serving Jupyter does when it receives a roster. */
  reconcile(server: SimContainer): void {
    const { roster, epoch } = server;
    if (server.jupyter !== 'up' || server.frozen || roster === null || epoch === null) return;
    if (!this.#world.containers.share.isThere(server.agentId)) return;
    for (const id of kernelIds) {
      const record = this.#records.get(id);
      // Otherwise the first kernels would all start on the leader, before its followers have joined.
      if (record === undefined && roster.placement === 'spread' && !roster.hosts.every(({ accepts }) => accepts)) continue;
      const taskId = record === undefined || isFenced(roster, record.taskId) ? this.#place(server, roster) : record.taskId;
      this.#records.set(id, { taskId, savedCells: record?.savedCells ?? 0 });
      const host = this.#world.containers.all.get(taskId);
      if (host !== undefined && !host.kernels.some((kernel) => kernel.id === id) && this.#reaches(server, host))
        this.#start(id, host, epoch);
    }
  }

  /** As `kernels save`: interrupts the cells and writes the variables to the share. */
  save(host: SimContainer): void {
    for (const kernel of host.kernels) {
      kernel.busyUntilMs = null;
      if (kernel.saveFault === undefined && this.#records.get(kernel.id)?.taskId === host.taskId)
        this.#records.set(kernel.id, { taskId: host.taskId, savedCells: kernel.cells });
    }
  }

  /** Why the kernels have not converged; `null` if they have. */
  failedCheck(server: SimContainer): string | null {
    const living = this.#world.containers.livingOf(this.#world.name);
    const { roster } = server;
    if (roster?.hosts.length !== living.length || living.some(({ taskId }) => isFenced(roster, taskId)))
      return `the roster of ${server.taskId} lists ${roster?.hosts.map(({ taskId }) => taskId).join(', ') ?? 'nothing'}`;
    const missing = kernelIds.find((id) => !this.running.some((kernel) => kernel.id === id));
    return missing === undefined ? null : `the kernel ${missing} does not run`;
  }

  #tick(): void {
    this.#instances = this.#instances.filter((kernel) => kernel.host.kernels.includes(kernel));
    for (const host of new Set(this.#instances.map((kernel) => kernel.host))) this.#renew(host);
    for (const container of this.#world.containers.livingOf(this.#world.name)) this.reconcile(container);
    const { running } = this;
    for (const kernel of running) {
      const twin = running.find((other) => other !== kernel && other.id === kernel.id);
      if (twin !== undefined) return this.#violated(`the kernel ${kernel.id} runs in both ${kernel.host.taskId} and ${twin.host.taskId}`);
      this.#work(kernel);
    }
  }

  #work(kernel: SimKernel): void {
    const nowMs = this.#world.clock.now();
    if (kernel.busyUntilMs === null ? !this.#random.chance(this.cellRate) : nowMs < kernel.busyUntilMs) return;
    if (kernel.busyUntilMs === null) kernel.cells += 1;
    kernel.busyUntilMs = kernel.busyUntilMs === null ? nowMs + this.#random.int(500, 5_000) : null;
    this.#world.containers.reportKernels(kernel.host);
  }

  /** Chooses a kernel's container. With `spread` it is the follower with the fewest kernels, whose number stands in for memory use. */
  #place(server: SimContainer, { placement, hosts }: VersionedRoster): string {
    const { all } = this.#world.containers;
    const usable = hosts
      .flatMap(({ taskId, accepts }) => (accepts ? (all.get(taskId) ?? []) : []))
      .filter((host) => this.#reaches(server, host));
    if (placement === 'leader' && usable.includes(server)) return server.taskId;
    const [best = server] = usable.filter((host) => host !== server).toSorted((a, b) => a.kernels.length - b.kernels.length);
    return best.taskId;
  }

  #start(id: string, host: SimContainer, epoch: RosterVersion): void {
    const supervisor = this.#renew(host);
    if (isNewerVersion(supervisor.epoch, epoch) || !this.#hasLease(host)) return;
    supervisor.epoch = epoch;
    const members = this.#world.truth()?.members ?? [];
    for (const { host: other } of this.#instances.filter((kernel) => kernel.id === id && kernel.host.alive)) {
      if (this.#hasLease(other)) this.#violated(`the kernel ${id} starts in ${host.taskId} while it runs in ${other.taskId}`);
      else if (members.some(({ name }) => name === other.taskId))
        this.#violated(`the kernel ${id} is replaced although ${other.taskId} is neither dead nor fenced`);
    }
    const kernel = { id, host, cells: this.#records.get(id)?.savedCells ?? 0, busyUntilMs: null };
    host.kernels = [...host.kernels, kernel];
    this.#instances = [...this.#instances, kernel];
    this.#world.containers.reportKernels(host);
  }

  /** Runs the container's watchdog once, which renews the kernel lease if etcd confirms a read. */
  #renew(host: SimContainer): Supervisor {
    const supervisor = this.#supervisors.get(host) ?? { untilMs: 0, epoch: [0, 0] };
    this.#supervisors.set(host, supervisor);
    const isConfirmed = !host.frozen && this.#world.etcd.rightToldBy(host.taskId) !== undefined;
    supervisor.untilMs = runsUntilMs(supervisor.untilMs, this.#world.network.clockOf(host.taskId).now(), isConfirmed);
    return supervisor;
  }

  #hasLease(host: SimContainer): boolean {
    return host.alive && !host.frozen && this.#world.network.clockOf(host.taskId).now() < (this.#supervisors.get(host)?.untilMs ?? 0);
  }

  #reaches(server: SimContainer, host: SimContainer): boolean {
    const { network } = this.#world;
    if (host === server) return true;
    const letsIn = host.alive && !host.frozen && host.letsIn && host.trusted && server.trusted;
    return letsIn && network.reaches(server.taskId, host.taskId) && network.reaches(host.taskId, server.taskId);
  }
}
