/** What `run` hands to the daemon on hosts that are not a rig's: what keeps containers from the control plane there, and looks whether it does. */
import { lookup } from 'node:dns/promises';
import { keepEnclosed, type ControlPlane } from '../adapters/calico/enclosure.ts';
import { readMesosAccess } from '../adapters/mesos/access.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import type { Guard } from '../daemon/daemon.ts';
import { parseMasters } from '../domain/masters.ts';
import type { Settings } from '../domain/settings.ts';
import { agentsOf } from './join-mesos.ts';

/** `undefined` where the settings want none, or lack what it needs, which the daemon will say. */
export function guardOf(settings: Settings): Guard | undefined {
  const { name, networkPolicy, infraEtcd, network, mesos } = settings;
  if (networkPolicy === 'off' || infraEtcd === undefined || network === undefined || mesos === undefined) return undefined;
  return (told) =>
    keepEnclosed(infraEtcdFrom(infraEtcd, settings), {
      cluster: name,
      network,
      writes: networkPolicy === 'write',
      controlPlane: () => controlPlaneOf({ ...settings, infraEtcd, mesos }),
      told,
    });
}

type Needed = Settings & { readonly infraEtcd: readonly string[]; readonly mesos: string };

async function controlPlaneOf(settings: Needed): Promise<ControlPlane> {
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
