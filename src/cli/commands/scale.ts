import { UsageError } from '../../domain/errors.ts';
import { isSize, sizes } from '../../domain/changes/operator-commands.ts';
import { isOperational } from '../../domain/monitoring/status.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { kernelWaitOf, untilMoved } from '../../operations/kernel-wait.ts';
import { printResult, type Output } from '../../util/output.ts';
import { timeoutMsOf } from '../../operations/deadline.ts';

/** Resizes the cluster, and returns when it is healthy at the new size. */
export async function scale(options: Options, output: Output, [containers = '']: readonly string[]): Promise<number> {
  const size = Number(containers);
  if (!isSize(size))
    throw new UsageError(`"${containers}" containers are not allowed`, {
      next: `Give a whole number from ${sizes.least} to ${sizes.most}.`,
    });
  const startedMs = performance.now();
  const timeoutMs = timeoutMsOf(options);
  const { name, api, saveSize } = await findCluster(options);
  await api.order({ type: 'cluster.scale', size, ...kernelWaitOf(options) });
  saveSize(size);
  exitOnInterrupt(output.err, `${name} continues scaling to ${size} containers.`);
  let shown = 0;
  const until = untilMoved(api, timeoutMs, output);
  await until((status) => {
    if (!output.quiet && status.whole && status.containers.length !== shown) {
      shown = status.containers.length;
      output.err(`  ${shown} containers\n`);
    }
    return status.size === size && isOperational(status);
  });
  const tookMs = Math.round(performance.now() - startedMs);
  printResult(output, { name, size, tookMs }, `${name} has ${size} containers, ${name}-0 to ${name}-${size - 1}.`);
  return 0;
}
