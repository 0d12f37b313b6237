import { readCluster } from '../../targets/local/access/cluster-files.ts';
import type { Options } from '../../targets/selection.ts';
import { describeSnapshot, takeSnapshot } from '../../targets/operations/etcd-operations.ts';
import { findCluster } from '../../targets/find-target.ts';
import { isFirstRelease } from '../../targets/local/access/format.ts';
import type { Output } from '../../util/output.ts';
import { startCountdown } from '../../targets/operations/deadline.ts';

export async function snapshot(options: Options, output: Output): Promise<number> {
  const countdown = startCountdown(options);
  const cluster = await findCluster(options);
  const snapshots = isFirstRelease(cluster)
    ? await (await import('../../targets/local/final-snapshot/direct-snapshot.ts')).takeDirectSnapshot(readCluster(cluster.name).rig)
    : await takeSnapshot(cluster.api, countdown);
  const [taken] = snapshots;
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, snapshot: taken, kept: snapshots.length })}\n`);
  else if (taken !== undefined) output.out(`${describeSnapshot(taken)}\nRestore it with \`./regent recover --snapshot ${taken.file}\`.\n`);
  return 0;
}
