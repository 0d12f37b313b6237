/** The leader watch needs a short timeout, but a follower that always misses it would be evicted as unresponsive. */
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import type { EtcdCluster, EtcdEndpoint } from '../ports/etcd-cluster.ts';

const slowTimeoutMs = 3_000;

/** Probes a missing member again in the background. Its late response counts in the next poll only, if it names the current leader. */
export function toleratingSlowFollowers(etcd: EtcdCluster): EtcdCluster {
  const probing = new Set<string>();
  const late = new Map<string, readonly MemberStatus[]>();
  const probe = async (endpoint: EtcdEndpoint): Promise<void> => {
    probing.add(endpoint.taskId);
    const found = await etcd.statuses([endpoint], slowTimeoutMs);
    probing.delete(endpoint.taskId);
    if (found.length > 0) late.set(endpoint.taskId, found);
  };
  return {
    ...etcd,
    async statuses(endpoints, timeoutMs, isEnough) {
      const timely = await etcd.statuses(endpoints, timeoutMs, isEnough);
      const missing = endpoints.filter(({ taskId }) => !timely.some((status) => status.taskId === taskId));
      const delayed = missing.flatMap(({ taskId }) => late.get(taskId) ?? []);
      late.clear();
      const leader = timely.find(({ memberId, leaderId }) => memberId === leaderId);
      if (leader === undefined || isEnough?.(timely) === true) return timely;
      for (const endpoint of missing) if (!probing.has(endpoint.taskId)) void probe(endpoint);
      return [...timely, ...delayed.filter(({ leaderId, raftTerm }) => leaderId === leader.memberId && raftTerm === leader.raftTerm)];
    },
  };
}
