import { containerLabel } from '../../domain/containers/container-labels.ts';
import { isOperational } from '../../domain/monitoring/status.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { kernelWaitOf, untilMoved } from '../../operations/kernel-wait.ts';
import { requireKnownAgent } from '../../operations/known-agent.ts';
import { printResult, type Output } from '../../util/output.ts';
import { timeoutMsOf } from '../../operations/deadline.ts';

/** Drains an agent, and returns when it is empty and the cluster is healthy. */
export async function drain(options: Options, output: Output, [agent = '']: readonly string[]): Promise<number> {
  const startedMs = performance.now();
  const timeoutMs = timeoutMsOf(options);
  const cluster = await findCluster(options);
  await requireKnownAgent(cluster, agent);
  await cluster.api.order({ type: 'agent.drain', hostname: agent, ...kernelWaitOf(options) });
  const undo = `\`./regent undrain ${agent}\``;
  exitOnInterrupt(output.err, `The drain of ${agent} continues; ${undo} cancels it.`);
  // By task id, because a container's hostname changes as it leaves.
  const shown = new Set<string>();
  const until = untilMoved(cluster.api, timeoutMs, output);
  await until((status) => {
    const left = status.containers.filter((container) => container.agent === agent);
    for (const { name, taskId } of left) {
      if (!output.quiet && !shown.has(taskId)) output.err(`  ${containerLabel(taskId, name)} is still on ${agent}\n`);
      shown.add(taskId);
    }
    return left.length === 0 && isOperational(status);
  });
  const tookMs = Math.round(performance.now() - startedMs);
  printResult(output, { name: cluster.name, agent, tookMs }, `No container runs on ${agent}, and none is launched there until ${undo}.`);
  return 0;
}
