/** Distinguishes a container that handed over the leadership from one that lost it through a failure. */
import type { ReachableNode } from '../domain/observations.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import { effect } from './effect.ts';

/** Resolves with whether the container's etcd member responds within `timeoutMs` and follows another leader. */
export function defineProbeFollowerActor(etcd: EtcdCluster) {
  return effect<boolean, { node: ReachableNode; timeoutMs: number }>(async ({ node, timeoutMs }) => {
    const statuses = await etcd.statuses([node], timeoutMs);
    return statuses.some(({ leaderId, memberId }) => leaderId !== '0' && leaderId !== memberId);
  });
}
