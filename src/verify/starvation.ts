/** Detects CPU starvation of etcd. It is a warning and not a condition: a starved cluster may pass them all, but it explains failures. */
import { etcdWaits, parseEtcdWaits } from '../adapters/ssh/etcd-waits.ts';
import { starvationMessage } from '../domain/starvation.ts';
import { limits } from '../machines/limits.ts';
import { execIn, takeSnapshot, type ClusterView } from './cluster-view.ts';

/** Returns one warning per container whose etcd waits too long for a CPU. */
export async function starvationWarnings(cluster: ClusterView): Promise<readonly string[]> {
  const { containers } = await takeSnapshot(cluster);
  const warnings = await Promise.all(
    containers.map(async ({ id, taskId }) => {
      const waitMsPerS = parseEtcdWaits((await execIn(cluster, id, etcdWaits, { timeoutMs: 4_000 })).stdout);
      return waitMsPerS !== null && waitMsPerS > limits.starvedMsPerS ? [starvationMessage(taskId ?? id, waitMsPerS)] : [];
    }),
  );
  return warnings.flat();
}
