/** Releases the addresses that this cluster's containers leave behind when a CNI DEL fails. */
import { collectCalico, type ContainerRecords } from '../../adapters/calico/collector.ts';
import { endpointsIn } from '../../adapters/calico/inventory.ts';
import { isHostUp } from '../../adapters/host-probe.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { readInventory } from '../../adapters/mesos/operator.ts';
import type { DaemonContext, Feature } from '../context.ts';
import { isLeaked, isUnaccounted } from '../../domain/containers/leaked-endpoints.ts';

const intervalMs = 20_000;
const probeTimeoutMs = 2_000;

export const addressCollection: Feature = (daemon) => {
  const { settings } = daemon;
  if (!(settings.collectAddresses ?? settings.networkPolicy === 'write')) return;
  daemon.onActive(() => {
    const collector = collectCalico(daemon.openCalico(), {
      network: settings.network,
      findOrphans: (holdings) => findOrphans(daemon, holdings),
      report: daemon.emit,
      lookEveryMs: intervalMs,
    });
    daemon.onStop(() => collector.stop());
  });
};

async function findOrphans(
  { settings, actor, facts }: DaemonContext,
  holdings: readonly ContainerRecords[],
): Promise<readonly ContainerRecords[]> {
  if (actor.getSnapshot().hasTag('paused')) return [];
  const cluster = { name: settings.name, taskIds: Object.values(facts().containers).map(({ taskId }) => taskId) };
  const suspects = holdings.filter(({ parts }) => isUnaccounted(endpointsIn(parts), cluster));
  if (suspects.length === 0) return [];
  const mesos = await readInventory(readMesosAccess(settings));
  const orphans = await Promise.all(
    suspects.map(async (holding) => {
      const endpoints = endpointsIn(holding.parts);
      if (!isLeaked(endpoints, cluster, mesos)) return [];
      // Probe the addresses too, because an agent that lost its work directory does not report its surviving containers.
      const addresses = new Set([...holding.addresses, ...endpoints.flatMap((endpoint) => endpoint.addresses)]);
      const answers = await Promise.all([...addresses].map((address) => isHostUp(address, 22, probeTimeoutMs)));
      return answers.includes(true) ? [] : [holding];
    }),
  );
  return orphans.flat();
}
