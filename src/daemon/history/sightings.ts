/** Remembers the latest successful probes, which bound the time that a fault went unnoticed. */
import type { EtcdCluster } from '../../ports/etcd-cluster.ts';
import type { LastSeen } from '../../inspector/failovers/tracker.ts';

/** The previous leader is still needed when the next one has been seen. */
const keptLeaders = 4;

export class Sightings {
  readonly #now: () => number;
  readonly #leaders = new Map<string, number>();
  #jupyterMs: number | undefined;

  constructor(now: () => number) {
    this.#now = now;
  }

  readonly lastSeen: LastSeen = (taskId) => ({ leaderMs: this.#leaders.get(taskId), jupyterMs: this.#jupyterMs });

  noteJupyter(): void {
    this.#jupyterMs = this.#now();
  }

  /** Observes the polls of the active daemon and of a standby. A poll counts from its start, because it may wait for another member. */
  observing(etcd: EtcdCluster): EtcdCluster {
    return {
      ...etcd,
      statuses: async (...args) => {
        const askedMs = this.#now();
        const statuses = await etcd.statuses(...args);
        for (const { taskId, memberId, leaderId } of statuses) if (memberId === leaderId) this.#noteLeader(taskId, askedMs);
        return statuses;
      },
    };
  }

  #noteLeader(taskId: string, atMs: number): void {
    this.#leaders.delete(taskId);
    this.#leaders.set(taskId, atMs);
    for (const oldest of this.#leaders.keys()) if (this.#leaders.size > keptLeaders) this.#leaders.delete(oldest);
  }
}
