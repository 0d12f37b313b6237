/** Checks an external Mesos before a local cluster starts on it: its agents must be the cluster's. Also detects their containerizer. */
import type { MesosAccess } from '../../../adapters/mesos/access.ts';
import { callOperator, agentsOf, type MesosAgent } from '../../../adapters/mesos/operator.ts';
import { agentFlagsOf } from '../../../adapters/mesos-containerizer/agent.ts';
import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import { requireClosedAgents } from '../../../domain/mesos/open-agents.ts';
import type { Containerizer } from '../../../domain/mesos/task-info.ts';
import { probeAgents } from '../../../host/open-agents.ts';
import { poll } from '../../../util/wait.ts';
import { readAgentLogin, restartAgentsFix } from '../control-plane/agent-login.ts';
import type { LocalCluster } from '../description.ts';
import { pollStartup } from '../host/service-logs.ts';

/** How long to wait for newly started agents to register. */
const registrationTimeoutMs = 20_000;
const pollIntervalMs = 250;

/** How long to wait for a master that is starting, or for an election. */
const masterTimeoutMs = 3_000;

/**
 * Checks that a master responds. Call it before anything is created.
 *
 * @param withinMs how long to retry
 *
 * @throws {MachineError} if no master responds
 */
export async function findMaster(access: MesosAccess, withinMs = masterTimeoutMs): Promise<void> {
  const check = (): Promise<string | null> => callOperator(access, { type: 'GET_AGENTS' }, withinMs).then(() => null, errorMessageOf);
  const why = await poll(check, (found) => found === null, withinMs, pollIntervalMs);
  if (why === null) return;
  throw new MachineError(why, {
    next:
      'Nothing was changed. Start the master, then repeat the command. ' +
      "If the master listens on the cluster's bridge, create that first with `./regent rig up`.",
  });
}

/**
 * Waits until all of the cluster's agents have registered with that Mesos, and returns the containerizer to use.
 *
 * @param access the masters (comma-separated URLs, or `zk://…`) and the credentials
 *
 * @param requested the configured containerizer; detected if `undefined`
 *
 * @throws {MachineError} if agents are missing, or Mesos has others, which lack the cluster's network and storage
 * @throws {RegentError} `REGENT_OPEN_AGENTS` if an agent requires no login
 */
export async function joinMesos(cluster: LocalCluster, access: MesosAccess, requested: Containerizer | undefined): Promise<Containerizer> {
  const mesos = access.masters;
  const check = (): Promise<string | null> => agentsOf(access).then((agents) => whyAgentsUnusable(cluster, mesos, agents), errorMessageOf);
  const problem = await pollStartup(cluster, check, (found) => found === null, registrationTimeoutMs, pollIntervalMs);
  if (problem !== null) {
    const name = cluster.name === 'regent' ? '' : ` --name ${cluster.name}`;
    throw new MachineError(problem, {
      next:
        `\`./regent rig up${name} --mesos ${mesos}\` prints the command for each agent. Start them, ` +
        `then repeat this command. For agents on other hosts, use \`./regent run --config FILE\`.`,
    });
  }
  requireClosedAgents(await probeAgents(access), restartAgentsFix(cluster.name));
  if (requested !== undefined) return requested;
  const [first] = cluster.agents;
  const localLogin = readAgentLogin(cluster.runDir);
  return first === undefined ? 'docker' : containerizerOf(await agentFlagsOf(`${first.address}:5051`, { ...access, localLogin }));
}

/** The reason why the cluster cannot run on these agents; `null` if it can. */
export function whyAgentsUnusable(
  cluster: Pick<LocalCluster, 'name' | 'agents'>,
  mesos: string,
  agents: readonly Omit<MesosAgent, 'port'>[],
): string | null {
  const listed = (items: typeof agents): string => items.map(({ hostname, address }) => `${hostname} (${address})`).join(', ');
  if (agents.length === 0) return `the Mesos at ${mesos} has no agent`;
  const missing = cluster.agents.filter(({ address }) => agents.every((agent) => agent.address !== address));
  const foreign = agents.filter(({ address }) => cluster.agents.every((agent) => agent.address !== address));
  if (missing.length === cluster.agents.length)
    return `no agent of the Mesos at ${mesos} is in the namespaces of the cluster ${cluster.name}: it has ${listed(foreign)}`;
  if (missing.length > 0)
    return `the Mesos at ${mesos} lacks the agents ` + `${listed(missing.map(({ name, address }) => ({ hostname: name, address })))}`;
  if (foreign.length > 0)
    return `the Mesos at ${mesos} has agents outside the cluster ${cluster.name}, which lack its network and storage: ` + listed(foreign);
  return null;
}

/** Chooses the Mesos containerizer if the agent's flags enable it with all required isolators, and otherwise Docker. */
export function containerizerOf(flags: Readonly<Record<string, string>>): Containerizer {
  const items = (flag: string): readonly string[] => (flags[flag] ?? '').split(',').map((item) => item.trim());
  const isolation = items('isolation');
  return items('containerizers').includes('mesos') &&
    ['network/cni', 'docker/runtime', 'filesystem/linux'].every((isolator) => isolation.includes(isolator))
    ? 'mesos'
    : 'docker';
}
