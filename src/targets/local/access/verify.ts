import { checkConditions } from '../../../verify/conditions.ts';
import { staleProcessWarnings } from '../../../verify/stale-processes.ts';
import { starvationWarnings } from '../../../verify/starvation.ts';
import type { Verification } from '../../../api/routes/diagnostics.ts';
import { storageWarnings } from '../storage-health.ts';
import { readCluster } from './cluster-files.ts';
import { openChaosCluster } from '../chaos/cluster.ts';

/** Probes every condition from this process, independently of the daemon. */
export async function verifyLocal(name: string): Promise<Verification> {
  const world = await openChaosCluster(name);
  try {
    const [conditions, starved, stale] = await Promise.all([
      checkConditions(world),
      starvationWarnings(world),
      staleProcessWarnings(world),
    ]);
    const warnings = [...storageWarnings(readCluster(name).rig), ...stale];
    return { ok: conditions.every(({ ok }) => ok), conditions, notChecked: [], starved, warnings };
  } finally {
    await world.close();
  }
}
