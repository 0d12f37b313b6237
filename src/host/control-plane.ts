/** The addresses of the control plane, which containers must not reach. */
import { lookup } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import type { ControlPlane } from '../adapters/calico/isolation.ts';
import { readMesosAccess } from '../adapters/mesos/access.ts';
import { agentsOf } from '../adapters/mesos/operator.ts';
import { requiresLogin } from '../adapters/mesos-containerizer/agent.ts';
import { parseMasters } from '../domain/mesos/masters.ts';
import type { Settings } from '../domain/settings.ts';
import { mesosAgentPort } from './mesos.ts';

export type ControlPlaneSettings = Settings & { readonly mesos: string; readonly infraEtcd: readonly string[] };

export async function controlPlaneOf(settings: ControlPlaneSettings): Promise<ControlPlane> {
  const masters = parseMasters(settings.mesos);
  const access = readMesosAccess(settings);
  const agents = await agentsOf(access);
  const services = [
    ...settings.infraEtcd.map((url) => ({ ...hostOf(url), of: 'the infra etcd' })),
    ...(masters?.kind === 'urls' ? masters.urls : []).map((url) => ({ ...hostOf(url), of: 'a Mesos master' })),
    ...(masters?.kind === 'zookeeper' ? masters.servers : []).map((server) => ({ ...hostOf(`http://${server}`), of: 'ZooKeeper' })),
    ...agents.map(({ hostname, address, port }) => ({ host: address, port, of: `the Mesos agent ${hostname}` })),
  ];
  const agentPorts = agents.length === 0 ? [mesosAgentPort] : [...new Set(agents.map(({ port }) => port))];
  return {
    findServices: () =>
      Promise.all(services.map(async ({ host, port, of }) => ({ address: (await lookup(host, { family: 4 })).address, port, of }))),
    neededPorts: settings.containerizer === 'mesos' ? agentPorts : [],
    agents: agents.filter(({ address }) => isIPv4(address)),
    requiresLogin: ({ address, port }) => requiresLogin(`${address}:${port}`, access),
    isIncomplete: agents.length === 0,
  };
}

/** The services that containers must not reach. An agent at a port that they need is exempt only if it is known to require a login. */
export async function forbiddenServices(plane: ControlPlane): ReturnType<ControlPlane['findServices']> {
  const services = (await plane.findServices()).map(async (service) => {
    if (!plane.neededPorts.includes(service.port)) return [service];
    const isClosed = await plane.requiresLogin?.(service).catch(() => null);
    return isClosed === true ? [] : [{ ...service, of: `${service.of}, which ${isClosed === null ? 'may require' : 'requires'} no login` }];
  });
  return (await Promise.all(services)).flat();
}

function hostOf(url: string): { readonly host: string; readonly port: number } {
  const { hostname, port, protocol } = new URL(url);
  return { host: hostname, port: Number(port) || (protocol === 'https:' ? 443 : 80) };
}
