/** Finds the Mesos agents that serve anonymous requests, and the agents on which no container may start because of them. */
import { reachableTargets } from '../adapters/calico/reachable.ts';
import { createEtcdJsonClient } from '../adapters/clients/etcd-json.ts';
import { readMesosAccess, type MesosAccess } from '../adapters/mesos/access.ts';
import { registeredAgents, type MesosAgent } from '../adapters/mesos/operator.ts';
import { requiresLogin } from '../adapters/mesos-containerizer/agent.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { obstacleOn, openAgentsError, type ProbedAgent } from '../domain/mesos/open-agents.ts';
import type { ControlPlaneSettings } from './control-plane.ts';

type Settings = ControlPlaneSettings & { readonly network: string };

/** A lost host delays each launch by this much, until Mesos no longer lists its agent. */
const probeTimeoutMs = 2_000;

/** Includes inactive agents, because a deactivated one still serves its API. Rejects if Mesos does not list the agents. */
export async function probeAgents(access: MesosAccess): Promise<readonly (ProbedAgent & MesosAgent)[]> {
  const probe = ({ address, port }: MesosAgent): Promise<ProbedAgent['api']> =>
    requiresLogin(`${address}:${port}`, access, probeTimeoutMs).then(
      (isClosed) => (isClosed ? 'closed' : 'open'),
      () => 'unresponsive',
    );
  return Promise.all((await registeredAgents(access)).map(async (agent) => ({ ...agent, api: await probe(agent) })));
}

/** Why no container may start on each agent, by id; `null` if one may. If Calico's policies are unreadable, every agent is reachable. */
export async function findObstacles(settings: Settings): Promise<ReadonlyMap<string, string | null>> {
  const agents = await probeAgents(readMesosAccess(settings));
  const open = agents.filter(({ api }) => api === 'open');
  const exposed = await Promise.try(() => {
    const etcd = createEtcdJsonClient(infraEtcdFrom(settings.infraEtcd, settings));
    return reachableTargets(etcd, { cluster: settings.name, network: settings.network }, open);
  }).catch(() => open);
  return new Map(agents.map((agent) => [agent.agentId, obstacleOn(agent, exposed)]));
}

/** @throws {RegentError} `REGENT_OPEN_AGENTS` if a container that is removed now could be replaced on no agent */
export async function requireSafeAgent(settings: Settings): Promise<void> {
  const obstacles = [...(await findObstacles(settings)).values()];
  const [first] = obstacles;
  if (typeof first === 'string' && !obstacles.includes(null))
    throw openAgentsError(`no container can be replaced: ${first}`, 'Nothing was changed. Repeat this command afterwards.');
}
