import { staleProcessesIn } from '../../acceptance/stale-processes.ts';
import { starvedIn } from '../../acceptance/starvation.ts';
import { verifyWorld, type ConditionResult } from '../../acceptance/conditions.ts';
import { storageWarnings } from '../../local/storage-health.ts';
import { readCluster } from '../cluster-files.ts';
import { openRigWorld } from '../rig-world.ts';
import type { Output } from '../output.ts';

export async function verify(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const world = await openRigWorld(String(options['name']));
  try {
    const [conditions, starved, stale] = await Promise.all([verifyWorld(world), starvedIn(world), staleProcessesIn(world)]);
    const ok = conditions.every((condition) => condition.ok);
    const warnings = [...storageWarnings(readCluster(world.name).rig), ...stale];
    const lines = [...conditions.map(line), ...starved, ...warnings.map((warning) => `warning: ${warning}`)];
    output.out(output.json ? `${JSON.stringify({ ok, conditions, starved, warnings })}\n` : `${lines.join('\n')}\n`);
    return ok ? 0 : 1;
  } finally {
    await world.close();
  }
}

function line({ id, title, ok, probes, failed, tookMs }: ConditionResult): string {
  const head = `${ok ? '✓' : '✗'} ${id} ${title} (${probes} probes, ${tookMs} ms)`;
  return [head, ...failed.map((sentence) => `     ${sentence}`)].join('\n');
}
