/** The daemon feature of `run` that isolates the containers from the control plane with a Calico policy, and checks the result. */
import { lookup } from 'node:dns/promises';
import type { AttachedContainer } from '../../adapters/calico/container-endpoints.ts';
import { reconcileIsolation, type ControlPlane } from '../../adapters/calico/isolation.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { Feature } from '../context.ts';
import type { DaemonSettings } from '../settings.ts';
import type { ContainerReports } from '../../domain/container-reports.ts';
import { parseMasters } from '../../domain/masters.ts';
import { mesosAgentPort } from '../../provision/mesos.ts';
import { agentsOf } from '../../adapters/mesos/agents.ts';

export const networkPolicy: Feature = ({ settings, actor, emit, onStop }) => {
  if (settings.networkPolicy === 'off') return;
  let reports: ContainerReports = {};
  const { check, stop } = reconcileIsolation(infraEtcdFrom(settings.infraEtcd, settings), {
    cluster: settings.name,
    network: settings.network,
    writes: settings.networkPolicy === 'write',
    containers: () => attachedContainers(reports),
    controlPlane: () => controlPlaneOf(settings),
    report: emit,
  });
  onStop(stop);
  actor.subscribe({
    next: ({ context }) => {
      if (context.reports === reports) return;
      const known = new Set(attachedContainers(reports).map(({ taskId }) => taskId));
      ({ reports } = context);
      if (attachedContainers(reports).some(({ taskId }) => !known.has(taskId))) check();
    },
    // The daemon handles the error. XState would throw it again for an observer without a handler.
    error: () => undefined,
  });
};

function attachedContainers(reports: ContainerReports): readonly AttachedContainer[] {
  return Object.values(reports).flatMap(({ taskId, address, containerId, phase }) =>
    address === null || phase === 'lost' ? [] : [{ taskId, address, containerId }],
  );
}

export async function controlPlaneOf(settings: DaemonSettings): Promise<ControlPlane> {
  const masters = parseMasters(settings.mesos);
  const agents = await agentsOf(readMesosAccess(settings));
  const services = [
    ...settings.infraEtcd.map((url) => ({ ...hostOf(url), of: 'the infra etcd' })),
    ...(masters?.kind === 'urls' ? masters.urls : []).map((url) => ({ ...hostOf(url), of: 'a Mesos master' })),
    ...(masters?.kind === 'zookeeper' ? masters.servers : []).map((server) => ({ ...hostOf(`http://${server}`), of: 'ZooKeeper' })),
    ...agents.map(({ hostname, address, port }) => ({ host: address, port, of: `the Mesos agent ${hostname}` })),
  ];
  const agentPorts = agents.length === 0 ? [mesosAgentPort] : [...new Set(agents.map(({ port }) => port))];
  return {
    services: await Promise.all(
      services.map(async ({ host, port, of }) => ({ address: (await lookup(host, { family: 4 })).address, port, of })),
    ),
    neededPorts: settings.containerizer === 'mesos' ? agentPorts : [],
    isIncomplete: agents.length === 0,
  };
}

function hostOf(url: string): { readonly host: string; readonly port: number } {
  const { hostname, port, protocol } = new URL(url);
  return { host: hostname, port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}
