/** The targets of the isolation check (C9): a local cluster's own control ports. Other programs are never targets. */
import { existsSync } from 'node:fs';
import type { MesosAccess } from '../../../adapters/mesos/access.ts';
import { requiresLogin } from '../../../adapters/mesos-containerizer/agent.ts';
import { forbiddenServices } from '../../../host/control-plane.ts';
import { command } from '../../../util/process.ts';
import { clusterPids } from '../host/cgroups.ts';
import { allowedServices } from '../control-plane/control-plane.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import type { Listener } from '../../../operations/verify/cluster-view.ts';
import { listeningPorts } from '../../../operations/verify/listeners.ts';

/** The cluster's TCP listeners on its bridge address and in its agents' namespaces, except those that containers may use. */
export async function controlListeners(cluster: LocalCluster): Promise<readonly Listener[]> {
  const listed = await Promise.all([hostListeners(cluster), ...cluster.agents.map(agentListeners)]);
  const open = allowedServices(cluster);
  return listed.flat().filter(({ address, port }) => !open.some((service) => service.address === address && service.port === port));
}

/** The agents that containers may use, but that are not known to require a login. */
export function openAgents(cluster: LocalCluster, access: MesosAccess): Promise<readonly Listener[]> {
  const services = allowedServices(cluster).map((service) => ({ ...service, of: 'a Mesos agent' }));
  return forbiddenServices({
    findServices: () => Promise.resolve(services),
    neededPorts: services.map(({ port }) => port),
    requiresLogin: ({ address, port }) => requiresLogin(`${address}:${port}`, access),
  });
}

/** The host's namespace is shared with other programs, so a socket counts only if a process in the cluster's cgroup holds it. */
async function hostListeners({ name, hostAddress }: LocalCluster): Promise<readonly Listener[]> {
  const ports = listeningPorts(await command('ss', ['-Hltnp']), hostAddress, clusterPids(name));
  return ports.map((port) => ({ address: hostAddress, port, of: 'this machine' }));
}

async function agentListeners({ name, netns, address }: LocalAgent): Promise<readonly Listener[]> {
  if (!existsSync(netns)) return [];
  const ports = listeningPorts(await command('nsenter', [`--net=${netns}`, 'ss', '-Hltn']), address);
  return ports.map((port) => ({ address, port, of: name }));
}
