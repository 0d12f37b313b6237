import type { Verification } from '../../../api/routes/diagnostics.ts';
import { runVerification } from '../../../verify/verification.ts';
import { withChaosCluster } from '../chaos/cluster.ts';
import { storageWarnings } from '../share/storage-health.ts';
import { readClusterFiles } from './cluster-files.ts';

/** Probes every condition from this process, independently of the daemon. */
export function verifyLocal(name: string): Promise<Verification> {
  return withChaosCluster(name, async (cluster) =>
    runVerification(cluster, { isOverSsh: false, warnings: storageWarnings(readClusterFiles(name).cluster) }),
  );
}
