/** Keeps new work from a cluster that is about to stop. Cells arrive through the gateway, and jobs through the daemon. */
import { settlePendingChange } from '../apply/pending-change.ts';
import { whileUp } from '../change/services.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { unblockReplication } from '../final-snapshot/replication-block.ts';
import { isDaemon, serviceNames, startService, stopService } from '../host/services.ts';

const entrances = (folder: string): readonly string[] => serviceNames(folder).filter((name) => name === 'gateway' || isDaemon(name));

/** Jupyter and its kernels keep running. An open page holds back its cells until it has reconnected. */
export async function suspendService(cluster: LocalCluster): Promise<void> {
  // Only the daemon knows the outcome of a rollout.
  await settlePendingChange(cluster.name).catch(() => undefined);
  const folder = servicesFolder(cluster);
  await whileUp(cluster.name, () => Promise.all(entrances(folder).map((service) => stopService(folder, service))));
}

export async function resumeService(cluster: LocalCluster): Promise<void> {
  const folder = servicesFolder(cluster);
  await whileUp(cluster.name, async () => {
    // An interrupted command may have begun to stop the cluster.
    await unblockReplication(cluster.name);
    await Promise.all(entrances(folder).map((service) => startService(folder, service)));
  });
}
