/** Detects CPU starvation of etcd. It is a warning and not a condition: a starved cluster may pass them all, but it explains failures. */
import { etcdWaits, parseEtcdWaits } from '../adapters/ssh/etcd-waits.ts';
import { starvationMessage } from '../domain/starvation.ts';
import { limits } from '../machines/limits.ts';
import { inside, look, type ObservedWorld } from './cluster-view.ts';

/** Returns one warning per container whose etcd waits too long for a CPU. */
export async function starvedIn(world: ObservedWorld): Promise<readonly string[]> {
  const { containers } = await look(world);
  const warnings = await Promise.all(
    containers.map(async ({ id, taskId }) => {
      const waitMsPerS = parseEtcdWaits((await inside(world, id, etcdWaits, { timeoutMs: 4_000 })).stdout);
      return waitMsPerS !== null && waitMsPerS > limits.starvedMsPerS ? [starvationMessage(taskId ?? id, waitMsPerS)] : [];
    }),
  );
  return warnings.flat();
}
