/** Reads the hostname assignment from /etc/hosts in every container. */
import { parseHostsTable } from '../../../domain/containers/hosts-table.ts';
import { nameAt } from '../../../domain/containers/naming.ts';
import { waitForValue } from '../../../util/wait.ts';
import { execIn, takeSnapshot } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';

/** Task id for each hostname NAME-k. */
export type Hostnames = Readonly<Record<string, string>>;

/**
 * Reads the task id of each hostname from the containers. Returns `null` if the hosts files differ, or if a hostname is missing or points
 * to no container.
 */
async function readHostnames(cluster: ChaosCluster): Promise<Hostnames | null> {
  const { containers } = await takeSnapshot(cluster);
  const tables = await Promise.all(containers.map(({ id }) => execIn(cluster, id, 'cat /etc/hosts', { timeoutMs: 4_000 })));
  const [first, ...others] = tables.map(({ stdout }) => stdout);
  if (first === undefined || others.some((other) => other !== first)) return null;
  const table = parseHostsTable(first, cluster.name);
  const names: Record<string, string> = {};
  for (let k = 0; k < cluster.size; k += 1) {
    const name = nameAt(cluster.name, k);
    const taskId = containers.find(({ address }) => address !== null && address === table.get(name))?.taskId;
    if (taskId == null) return null;
    names[name] = taskId;
  }
  return names;
}

/** Retries `readHostnames` until the deadline, because a container on a busy host may respond late. */
export function awaitHostnames(cluster: ChaosCluster, withinMs: number): Promise<Hostnames | null> {
  return waitForValue(() => readHostnames(cluster).catch(() => null), withinMs);
}
