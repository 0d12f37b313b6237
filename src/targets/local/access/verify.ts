import type { Verification } from '../../../api/routes/diagnostics.ts';
import { runVerification } from '../../../verify/verification.ts';
import { openChaosCluster } from '../chaos/cluster.ts';
import { storageWarnings } from '../storage-health.ts';
import { readClusterFiles } from './cluster-files.ts';

/** Probes every condition from this process, independently of the daemon. */
export async function verifyLocal(name: string): Promise<Verification> {
  const cluster = await openChaosCluster(name);
  try {
    return await runVerification(cluster, { isOverSsh: false, warnings: storageWarnings(readClusterFiles(name).cluster) });
  } finally {
    await cluster.close();
  }
}
