/**
 * The simulated share, which has three replicas. A client writes to all that it reaches, and needs a majority. A read returns the newest
 * copy and repairs stale replicas. A lost replica stalls all clients until it is fenced, and returns empty. keepers.ts runs the fencing.
 */
import type { Network, Place } from './network.ts';
import type { VirtualClock } from './virtual-clock.ts';

/** The error (ENOTCONN) that a client gets if it reaches no majority of the replicas. */
const notConnected = 'Transport endpoint is not connected';
/** Age at which a probe deletes an earlier probe's file, matching the real probe's `find -mmin +1`. */
const leftoverMs = 60_000;
const replicaCount = 3;

interface Copy {
  /** `null` marks a deleted file. */
  readonly text: string | null;
  readonly version: number;
  readonly writtenMs: number;
}

interface Replica {
  readonly agentId: Place;
  readonly files: Map<string, Copy>;
  isLost: boolean;
}

export class SimShare {
  /** Whether the share is unavailable to all clients. */
  isAway = false;
  /** The agents on which the share is not mounted, each with the files in its writable mount point. */
  readonly unmounted = new Map<Place, Map<string, string>>();
  readonly #clock: VirtualClock;
  readonly #network: Network;
  readonly #replicas: Replica[] = [];
  /** Clients that are stalled until a lost replica is fenced, in arrival order; `null` if there is no stall. */
  #waiting: (() => void)[] | null = null;
  #version = 0;
  #probes = 0;

  constructor(clock: VirtualClock, network: Network) {
    this.#clock = clock;
    this.#network = network;
  }

  /** Registers an agent. The first `replicaCount` agents each get a replica. */
  addAgent(agentId: Place): void {
    if (this.#replicas.length < replicaCount) this.#replicas.push({ agentId, files: new Map(), isLost: false });
  }

  /** Erases a replica and stalls all reads and writes for `stallMs`. Returns false, and erases nothing, if the share is degraded. */
  loseReplica(agentId: Place, stallMs: number): boolean {
    const lost = this.#replicas.find((replica) => replica.agentId === agentId);
    if (lost === undefined || this.#replicas.some((replica) => replica.isLost) || this.#waiting !== null || !this.#heal()) return false;
    lost.isLost = true;
    lost.files.clear();
    this.#waiting = [];
    this.#clock.setTimeout(() => this.#goOn(), stallMs);
    return true;
  }

  /** Restores a lost replica and heals it from the others. */
  bringBack(agentId: Place): void {
    const back = this.#replicas.find((replica) => replica.agentId === agentId && replica.isLost);
    if (back === undefined) return;
    // All replicas are consulted, because any single one may have missed a write.
    for (const path of new Set(this.#replicas.flatMap(({ files }) => [...files.keys()]))) {
      const newest = newestOf(this.#replicas, path);
      if (newest !== null) back.files.set(path, newest);
    }
    back.isLost = false;
  }

  heal(): void {
    this.unmounted.clear();
    this.isAway = false;
    this.#goOn();
    for (const { agentId } of this.#replicas) this.bringBack(agentId);
  }

  /** @param isAlive checked after any stall, so that a client that died meanwhile writes nothing */
  async write(client: Place, path: string, text: string | null, isAlive: () => boolean = () => true): Promise<void> {
    if (!this.unmounted.has(client)) await this.#turn();
    if (isAlive()) this.writeNow(client, path, text);
  }

  /** Writes a file, ignoring any stall. Throws if the client reaches no majority of the replicas. */
  writeNow(client: Place, path: string, text: string | null): void {
    const local = this.unmounted.get(client);
    if (local !== undefined) {
      if (text === null) local.delete(path);
      else local.set(path, text);
      return;
    }
    const copy: Copy = { text, version: ++this.#version, writtenMs: this.#clock.now() };
    for (const replica of this.#reached(client)) replica.files.set(path, copy);
  }

  /** Whether a client can use the share without blocking. */
  isThere(client: Place): boolean {
    if (this.unmounted.has(client)) return true;
    return !this.isAway && this.#waiting === null && this.#reachable(client).length * 2 > this.#replicas.length;
  }

  /** The paths that start with a prefix, as a client sees them. */
  list(client: Place, prefix: string): readonly string[] {
    const paths = [this.unmounted.get(client) ?? this.#replicas.map(({ files }) => files)].flat().flatMap((files) => [...files.keys()]);
    return [...new Set(paths)].filter((path) => path.startsWith(prefix) && this.readNow(client, path) !== null);
  }

  /** Agents that have a replica. */
  get holders(): readonly Place[] {
    return this.#replicas.map(({ agentId }) => agentId);
  }

  async read(client: Place, path: string): Promise<string | null> {
    if (!this.unmounted.has(client)) await this.#turn();
    return this.readNow(client, path);
  }

  /** Reads a file, ignoring any stall. Throws if the client reaches no majority of the replicas. */
  readNow(client: Place, path: string): string | null {
    const local = this.unmounted.get(client);
    if (local !== undefined) return local.get(path) ?? null;
    const reached = this.#reached(client);
    const newest = newestOf(reached, path);
    if (newest !== null) for (const { files } of reached) files.set(path, newest);
    return newest?.text ?? null;
  }

  /**
   * Simulates the storage probe: deletes the leftovers of interrupted probes, then writes, reads and deletes a file. `isAlive` is checked
   * between the steps, because the container can die at any of them.
   */
  async probe(client: Place, isAlive: () => boolean): Promise<void> {
    const step = async (ms: number): Promise<void> => {
      await new Promise((resolve) => this.#clock.setTimeout(() => resolve(undefined), ms));
      if (!isAlive()) await new Promise<never>(() => undefined);
    };
    const path = `.probe-${++this.#probes}`;
    for (const { path: left, writtenMs } of this.probesLeft())
      if (writtenMs + leftoverMs < this.#clock.now()) await this.write(client, left, null);
    await this.write(client, path, 'probe');
    await step(4);
    if ((await this.read(client, path)) !== 'probe') throw new Error('what was written is not what is read');
    await step(2);
    await this.write(client, path, null);
  }

  /** The probe files that currently exist. */
  probesLeft(): readonly { readonly path: string; readonly writtenMs: number }[] {
    const paths = new Set(this.#replicas.flatMap(({ files }) => [...files.keys()].filter((path) => path.startsWith('.probe-'))));
    return [...paths].flatMap((path) => {
      const copy = newestOf(this.#replicas, path);
      if (copy !== null && copy.text !== null) return [{ path, writtenMs: copy.writtenMs }];
      // A deletion marker can be dropped once no replica has the file.
      if (this.#replicas.every(({ files }) => files.get(path)?.text == null)) for (const { files } of this.#replicas) files.delete(path);
      return [];
    });
  }

  /** Waits for the end of a stall. Clients resume in arrival order. */
  async #turn(): Promise<void> {
    while (this.#waiting !== null) await new Promise<void>((resolve) => this.#waiting?.push(resolve));
  }

  #goOn(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const resolve of waiting) resolve();
  }

  /** The replicas that a client reaches. Throws unless they are a majority. */
  #reached(client: Place): readonly Replica[] {
    const reached = this.#reachable(client);
    if (this.isAway || reached.length * 2 <= this.#replicas.length) throw new Error(notConnected);
    return reached;
  }

  #reachable(client: Place): readonly Replica[] {
    return this.#replicas.filter(
      ({ agentId, isLost }) => !isLost && this.#network.reaches(client, agentId) && this.#network.reaches(agentId, client),
    );
  }

  /** Copies missed writes to every replica, like Ceph's recovery. Returns false if a replica is lost or partitioned. */
  #heal(): boolean {
    const reach = (a: Replica, b: Replica): boolean => this.#network.reaches(a.agentId, b.agentId);
    if (this.#replicas.some((a) => a.isLost || this.#replicas.some((b) => !reach(a, b)))) return false;
    for (const path of new Set(this.#replicas.flatMap(({ files }) => [...files.keys()]))) {
      const newest = newestOf(this.#replicas, path);
      if (newest !== null) for (const { files } of this.#replicas) files.set(path, newest);
    }
    return true;
  }
}

function newestOf(replicas: readonly Replica[], path: string): Copy | null {
  let newest: Copy | null = null;
  for (const { files } of replicas) {
    const copy = files.get(path);
    if (copy !== undefined && copy.version > (newest?.version ?? 0)) newest = copy;
  }
  return newest;
}
