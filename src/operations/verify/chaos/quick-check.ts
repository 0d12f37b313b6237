/** A cheap health check to run before the full one, which saturates a small host's CPUs and would slow a repair in progress. */
import { settledLeader } from '../../../domain/etcd/leadership.ts';
import type { ConditionResult } from '../conditions.ts';
import type { ChaosCluster } from './cluster.ts';
import { etcdEndpoints } from '../cluster-view.ts';

/** The fast conditions. The others need logins, writes or a kernel. */
export const quickConditions = ['C1', 'C3', 'C4'];

const statusTimeoutMs = 300;

export const allPass = (conditions: readonly ConditionResult[]): boolean => conditions.every(({ ok }) => ok);

/**
 * Whether the cluster meets the quick conditions.
 * @param verify checks the quick conditions; it is called only if the cheaper `seemsHealthy` passes
 */
export async function passesQuickCheck(
  cluster: ChaosCluster,
  verify: (cluster: ChaosCluster, only: readonly string[]) => Promise<readonly ConditionResult[]>,
): Promise<boolean> {
  return (await seemsHealthy(cluster).catch(() => false)) && allPass(await verify(cluster, quickConditions));
}

/**
 * Whether all containers run, vote and follow one leader, to which the route points. Queries only Mesos, etcd and the route key, because a
 * probe inside a container would take CPU from the repair.
 */
async function seemsHealthy(cluster: ChaosCluster): Promise<boolean> {
  const running = (await cluster.tasks()).filter(({ state }) => state === 'TASK_RUNNING');
  if (running.length !== cluster.size) return false;
  const statuses = await cluster.etcd.statuses(etcdEndpoints(running), statusTimeoutMs);
  const leader = settledLeader(statuses, cluster.size);
  if (leader === null || statuses.length !== cluster.size || statuses.some(({ isLearner }) => isLearner)) return false;
  return (await cluster.readRoute()).container === leader.taskId;
}
