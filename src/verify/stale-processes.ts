/** Lists processes whose files are on a dead mount of the share. Regent cannot restart a user's own jobs, so `verify` warns about them. */
import { execIn, takeSnapshot, type ClusterView } from './cluster-view.ts';

export async function staleProcessWarnings(cluster: ClusterView): Promise<readonly string[]> {
  const { containers } = await takeSnapshot(cluster);
  const warnings = await Promise.all(
    containers.map(async ({ id, taskId }) => {
      const { stdout } = await execIn(cluster, id, 'python3 -IS /usr/lib/regent/python/regent_stale_mount.py');
      const lines = stdout.split('\n').filter((line) => line !== '');
      return lines.map((line) => `${taskId ?? id}: ${line}; restart it`);
    }),
  );
  return warnings.flat();
}
