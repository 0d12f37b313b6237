/** Lists processes whose files are on a dead mount of the share. Regent cannot restart a user's own jobs, so `verify` warns about them. */
import { inside, look, type ObservedWorld } from './cluster-view.ts';

export async function staleProcessesIn(world: ObservedWorld): Promise<readonly string[]> {
  const { containers } = await look(world);
  const warnings = await Promise.all(
    containers.map(async ({ id, taskId }) => {
      const { stdout } = await inside(world, id, 'python3 -IS /usr/lib/regent/python/regent_stale_mount.py');
      const lines = stdout.split('\n').filter((line) => line !== '');
      return lines.map((line) => `${taskId ?? id}: ${line}; restart it`);
    }),
  );
  return warnings.flat();
}
