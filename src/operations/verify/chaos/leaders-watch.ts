/** Records the leaders that etcd's members report, so that hostnames can be checked against the elections that actually happened. */
import { setTimeout as delay } from 'node:timers/promises';
import { isSameLeadership, settledLeader, type Leader } from '../../../domain/etcd/leadership.ts';
import type { EtcdEndpoint } from '../../../ports/etcd-cluster.ts';
import type { ChaosCluster } from './cluster.ts';
import { etcdEndpoints } from '../cluster-view.ts';

export interface ObservedLeader extends Leader {
  /** Start of the poll that first saw this leader, on the `performance.now()` clock. */
  readonly atMs: number;
}

export interface LeadersWatch {
  /** One entry per election since the watch started, in term order. A re-elected leader appears again. */
  leaders(): readonly ObservedLeader[];
  /** Polls all running members once more, so that the list ends with the current leader. */
  pollAgain(): Promise<void>;
  stop(): void;
}

/** Polling is fast only until the expected election is seen, because it takes CPU from the service. */
const fastPollMs = 15;
const slowPollMs = 250;
const listIntervalMs = 300;
const statusTimeoutMs = 300;

/**
 * Records the elections from now on. Call this before injecting the fault.
 * @param former the current leader
 * @param members the members to poll initially; replacements are added as soon as Mesos reports them
 * @param isElectionDue whether an election is expected, and must therefore be timed precisely
 */
export function watchLeaders(
  cluster: Pick<ChaosCluster, 'etcd' | 'size' | 'tasks'>,
  former: Leader,
  members: readonly EtcdEndpoint[],
  isElectionDue = true,
): LeadersWatch {
  const leaders: ObservedLeader[] = [];
  let last = former;
  let endpoints = members;
  let listedMs = performance.now();
  let stopped = false;
  const list = async (): Promise<void> => {
    listedMs = performance.now();
    const running = etcdEndpoints(await cluster.tasks());
    if (running.length > 0) endpoints = running;
  };
  const poll = async (): Promise<void> => {
    const atMs = performance.now();
    const leader = settledLeader(await cluster.etcd.statuses(endpoints, statusTimeoutMs), cluster.size, last);
    // Leadership lasts one term, so the same container in a newer term counts as a new election (Raft, 5.2).
    if (leader === null || stopped || isSameLeadership(leader, last)) return;
    last = leader;
    leaders.push({ ...leader, atMs });
  };
  void (async () => {
    while (!stopped) {
      await poll().catch(() => undefined);
      if (performance.now() - listedMs > listIntervalMs) await list().catch(() => undefined);
      await delay(isElectionDue && leaders.length === 0 ? fastPollMs : slowPollMs);
    }
  })();
  return {
    leaders: () => leaders,
    async pollAgain() {
      await list().catch(() => undefined);
      await poll().catch(() => undefined);
    },
    stop() {
      stopped = true;
    },
  };
}
