/**
 * An agent's API runs any command as root, and the Mesos containerizer needs the agent's port open to its containers. An agent is open if
 * that API serves anonymous requests. No container may start where it can reach one.
 */
import { RegentError } from '../errors.ts';

export interface ProbedAgent {
  readonly agentId: string;
  readonly hostname: string;
  /** `unresponsive`: the probe got no response, so the agent may be open. */
  readonly api: 'closed' | 'open' | 'unresponsive';
}

export const closeAgentsFix = 'Start the agents with --authenticate_http_readonly, --authenticate_http_readwrite and --http_credentials.';
const reachAgentsFix = "Open the agents' port to the daemon's host.";

function describe(agents: readonly ProbedAgent[], ofOne: string, ofSeveral: string): string {
  const names = agents.map(({ hostname }) => hostname).toSorted();
  return `the Mesos ${names.length === 1 ? 'agent' : 'agents'} ${names.join(', ')} ${names.length === 1 ? ofOne : ofSeveral}`;
}

const describeOpen = (agents: readonly ProbedAgent[]): string =>
  `${describe(agents, 'requires', 'require')} no login, so a notebook could run commands as root there`;
const describeUnresponsive = (agents: readonly ProbedAgent[]): string =>
  `${describe(agents, 'does', 'do')} not respond, and may require no login`;

/**
 * Why no container may start on this agent; `null` if one may. Another agent that does not respond is no obstacle, or a lost host would
 * block the replacement of its own container.
 *
 * @param exposed the open agents that a container on any agent could reach
 */
export function obstacleOn(agent: ProbedAgent, exposed: readonly ProbedAgent[]): string | null {
  if (exposed.length > 0) return `${describeOpen(exposed)}. ${closeAgentsFix}`;
  if (agent.api === 'open') return `${describeOpen([agent])}. ${closeAgentsFix}`;
  return agent.api === 'closed' ? null : `${describeUnresponsive([agent])}. ${reachAgentsFix}`;
}

export const openAgentsError = (message: string, next: string): RegentError => new RegentError('REGENT_OPEN_AGENTS', message, { next });

/**
 * @param fix how to close an agent
 * @throws {RegentError} `REGENT_OPEN_AGENTS` if an agent is open, or none responds
 */
export function requireClosedAgents(agents: readonly ProbedAgent[], fix = closeAgentsFix): void {
  const open = agents.filter(({ api }) => api === 'open');
  if (open.length > 0) throw openAgentsError(describeOpen(open), `${fix} Then repeat this command.`);
  if (agents.length > 0 && agents.every(({ api }) => api === 'unresponsive'))
    throw openAgentsError(describeUnresponsive(agents), `${reachAgentsFix} Then repeat this command there.`);
}
