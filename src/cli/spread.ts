/** Has the daemon spread containers that share an agent, and waits until it has. */
import type { ApiClient } from '../api/client.ts';
import { isOperational, type ClusterStatus } from '../domain/status.ts';
import type { Countdown } from './timeout-option.ts';

/** Name of each container's agent, by task id. */
type Places = ReadonlyMap<string, string>;

/**
 * Resolves once the cluster is whole and no agent that has room has two containers fewer than another one.
 *
 * @param tell is given a sentence for each container that was moved
 */
export async function spread(api: ApiClient, tell: (sentence: string) => void, countdown?: Countdown): Promise<Places> {
  let places = placesOf(await api.until(isAtRest, countdown));
  for (;;) {
    const { state } = await api.status();
    if (!/maintenance\.(crowded|seekingRoom)/.test(state)) return places;
    if (state.includes('maintenance.crowded')) await api.order({ type: 'containers.spread' });
    const now = placesOf(await api.until(isAtRest, countdown));
    const moved = [...now].filter(([taskId]) => !places.has(taskId));
    for (const [taskId, agent] of moved) tell(`${taskId} is on ${agent} now`);
    places = now;
    if (moved.length === 0) return places;
  }
}

/** Whole, and no container is about to move. */
const isAtRest = (status: ClusterStatus): boolean => isOperational(status) && !/maintenance\.(seekingRoom|pausing)/.test(status.state);

const placesOf = ({ containers }: ClusterStatus): Places => new Map(containers.map(({ taskId, agent }) => [taskId, agent ?? 'no agent']));
