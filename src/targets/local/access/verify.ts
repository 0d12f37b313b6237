import { verifyWorld } from '../../../verify/conditions.ts';
import { staleProcessesIn } from '../../../verify/stale-processes.ts';
import { starvedIn } from '../../../verify/starvation.ts';
import type { Verification } from '../../../api/routes/diagnostics.ts';
import { storageWarnings } from '../storage-health.ts';
import { readCluster } from './cluster-files.ts';
import { openRigWorld } from '../chaos/cluster.ts';

/** Probes every condition from this process, independently of the daemon. */
export async function verifyLocal(name: string): Promise<Verification> {
  const world = await openRigWorld(name);
  try {
    const [conditions, starved, stale] = await Promise.all([verifyWorld(world), starvedIn(world), staleProcessesIn(world)]);
    const warnings = [...storageWarnings(readCluster(name).rig), ...stale];
    return { ok: conditions.every(({ ok }) => ok), conditions, notChecked: [], starved, warnings };
  } finally {
    await world.close();
  }
}
