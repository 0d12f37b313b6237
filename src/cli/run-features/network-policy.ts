/** The daemon feature of `run` that isolates the containers from the control plane with a Calico policy, and checks the result. */
import { lookup } from 'node:dns/promises';
import { keepEnclosed, type ControlPlane } from '../../adapters/calico/enclosure.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Feature } from '../../daemon/context.ts';
import type { DaemonSettings } from '../../daemon/settings.ts';
import { parseMasters } from '../../domain/masters.ts';
import { agentsOf } from '../join-mesos.ts';

export const networkPolicy: Feature = ({ settings, emit, onStop }) => {
  if (settings.networkPolicy === 'off') return;
  onStop(
    keepEnclosed(infraEtcdFrom(settings.infraEtcd, settings), {
      cluster: settings.name,
      network: settings.network,
      writes: settings.networkPolicy === 'write',
      controlPlane: () => controlPlaneOf(settings),
      report: emit,
    }),
  );
};

export async function controlPlaneOf(settings: DaemonSettings): Promise<ControlPlane> {
  const masters = parseMasters(settings.mesos);
  const agents = await agentsOf(readMesosAccess(settings));
  const services = [
    ...settings.infraEtcd.map((url) => ({ ...hostOf(url), of: 'the infra etcd' })),
    ...(masters?.kind === 'urls' ? masters.urls : []).map((url) => ({ ...hostOf(url), of: 'a Mesos master' })),
    ...(masters?.kind === 'zookeeper' ? masters.servers : []).map((server) => ({ ...hostOf(`http://${server}`), of: 'ZooKeeper' })),
    ...agents.map(({ hostname, address, port }) => ({ host: address, port, of: `the Mesos agent ${hostname}` })),
  ];
  return {
    services: await Promise.all(
      services.map(async ({ host, port, of }) => ({ address: (await lookup(host, { family: 4 })).address, port, of })),
    ),
    neededPorts: settings.containerizer === 'mesos' ? [...new Set(agents.map(({ port }) => port))] : [],
  };
}

function hostOf(url: string): { readonly host: string; readonly port: number } {
  const { hostname, port, protocol } = new URL(url);
  return { host: hostname, port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}
