/** Distinguishes a container that handed over the leadership from one that lost it through a failure. */
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { EarlyFence } from './early-fence.ts';
import { effect } from './effect.ts';

/** Resolves with whether the container's etcd member responds within `timeoutMs` and follows another leader. */
export function defineProbeFollowerActor(etcd: EtcdCluster, fence: EarlyFence) {
  return effect<boolean, { node: ReachableNode; timeoutMs: number }>(async ({ node, timeoutMs }) => {
    if (fence.isRevoked(node.taskId)) return false;
    const statuses = await etcd.statuses([node], timeoutMs);
    return statuses.some(({ leaderId, memberId }) => leaderId !== '0' && leaderId !== memberId);
  });
}
