import type { Verification } from '../../../api/routes/diagnostics.ts';
import { runVerification } from '../../../operations/verify/verification.ts';
import { withChaosCluster } from '../chaos/cluster.ts';
import { describeShare } from '../../../operations/status/report.ts';
import { shareOf } from '../share/share.ts';
import { storageWarnings } from '../share/storage-health.ts';
import { readClusterFiles } from './cluster-files.ts';

/** Probes every condition from this process, independently of the daemon. */
export async function verifyLocal(name: string): Promise<Verification> {
  const { cluster } = readClusterFiles(name);
  const result = await withChaosCluster(name, (view) => runVerification(view, { isOverSsh: false, warnings: storageWarnings(cluster) }));
  return { ...result, storage: describeShare(shareOf(cluster)) };
}
