import type { Options } from '../../config/options.ts';
import { describeSnapshot } from '../../operations/etcd-operations.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Output } from '../../util/output.ts';
import { startCountdown } from '../../operations/deadline.ts';

export async function snapshot(options: Options, output: Output): Promise<number> {
  const countdown = startCountdown(options);
  const cluster = await findCluster(options);
  const snapshots = await cluster.snapshot(countdown);
  const [taken] = snapshots;
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, snapshot: taken, kept: snapshots.length })}\n`);
  else if (taken !== undefined) output.out(`${describeSnapshot(taken)}\nRestore it with \`./regent recover --snapshot ${taken.file}\`.\n`);
  return 0;
}
