/** Has the daemon spread containers that share an agent, and waits until it has. */
import { socketPath } from './cluster-files.ts';
import { isOperational, type ClusterStatus } from '../domain/status.ts';
import { giveOrder } from './daemon-client.ts';
import { readStatusOf, untilStatus } from './until-status.ts';

/** Name of each container's agent, by task id. */
type Places = ReadonlyMap<string, string>;

/**
 * Resolves once the cluster is whole and no agent that has room has two containers fewer than another one.
 *
 * @param tell is given a sentence for each container that was moved
 */
export async function spread(name: string, tell: (sentence: string) => void): Promise<Places> {
  let places = placesOf(await untilStatus(name, isAtRest));
  for (;;) {
    const { state } = await readStatusOf(name);
    if (!/maintenance\.(crowded|seekingRoom)/.test(state)) return places;
    if (state.includes('maintenance.crowded')) await giveOrder(socketPath(name), { type: 'containers.spread' });
    const now = placesOf(await untilStatus(name, isAtRest));
    const moved = [...now].filter(([taskId]) => !places.has(taskId));
    for (const [taskId, agent] of moved) tell(`${taskId} is on ${agent} now`);
    places = now;
    if (moved.length === 0) return places;
  }
}

/** Whole, and no container is about to move. */
const isAtRest = (status: ClusterStatus): boolean => isOperational(status) && !/maintenance\.(seekingRoom|pausing)/.test(status.state);

const placesOf = ({ containers }: ClusterStatus): Places => new Map(containers.map(({ taskId, agent }) => [taskId, agent ?? 'no agent']));
