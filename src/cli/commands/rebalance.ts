import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { kernelWaitOf, untilMoved } from '../../operations/kernel-wait.ts';
import { printResult, type Output } from '../../util/output.ts';
import { spread } from '../../operations/spread.ts';
import { timeoutMsOf } from '../../operations/deadline.ts';

/** Returns when no agent with capacity has two containers fewer than another. */
export async function rebalance(options: Options, output: Output): Promise<number> {
  const timeoutMs = timeoutMsOf(options);
  const cluster = await findCluster(options);
  let moved = 0;
  const onMoved = (message: string): void => {
    moved += 1;
    if (!output.quiet) output.err(`  ${message}\n`);
  };
  const places = await spread(cluster.api, onMoved, untilMoved(cluster.api, timeoutMs, output), kernelWaitOf(options));
  const loads = [...Map.groupBy(places.values(), (agent) => agent)].map(([agent, all]) => ({ agent, containers: all.length }));
  const isSpread = loads.every(({ containers }) => containers === 1);
  const result = moved > 0 ? `${moved} moved` : isSpread ? 'No containers share an agent' : 'No agent with fewer containers has capacity';
  const text = `${result}: ${loads.map(({ agent, containers }) => `${containers} on ${agent}`).join(', ')}.`;
  printResult(output, { name: cluster.name, moved, loads }, text);
  return 0;
}
