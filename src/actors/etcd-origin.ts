import type { EtcdSeed } from '../domain/etcd/snapshots.ts';

export type SeedListener = (seed: EtcdSeed) => void;

/** The snapshot from which this daemon started the etcd cluster. It is known once every initial member has reported the same one. */
export class EtcdOrigin {
  readonly #onKnown: SeedListener;
  readonly #reports = new Map<string, string | undefined>();
  #revision = 0n;

  constructor(onKnown: SeedListener = () => undefined) {
    this.#onKnown = onKnown;
  }

  /** Records the snapshot that one initial member started from. `members` holds the task ids of all initial members. */
  note(taskId: string, members: readonly string[], seed: EtcdSeed): void {
    this.#revision = 0n;
    this.#reports.set(taskId, seed.snapshot?.file);
    if (!members.every((member) => this.#reports.has(member) && this.#reports.get(member) === seed.snapshot?.file)) return;
    this.#reports.clear();
    this.#revision = BigInt(seed.snapshot?.revision ?? 0);
    this.#onKnown(seed);
  }

  /** Whether a key with this modification revision came from the snapshot, and so was written by a cluster that no longer runs. */
  isInherited(revision: string): boolean {
    return BigInt(revision) <= this.#revision;
  }
}
