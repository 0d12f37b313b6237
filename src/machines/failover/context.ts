/** The context of the failover statechart, and values derived from it. */
import { backoffMs } from '../../domain/backoff.ts';
import { hostOf, type JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import type { Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { JupyterFailure, ReachableNode } from '../../domain/mesos/observations.ts';
import { limits } from '../shared/limits.ts';
import { required } from '../shared/params.ts';

export interface FailoverInput {
  readonly route: JupyterRoute;
}

export interface FailoverContext {
  /** The stored route. Every write expects this value, and a failed one is followed by a read. Its epoch only increases. */
  route: JupyterRoute;
  /** The etcd leader, which should host Jupyter. `null` while no leader is known. */
  leader: ReachableNode | null;
  /**
   * The container in which a Jupyter may be running. It is set before a start is requested. It is cleared only on evidence: the container
   * confirms the stop, Mesos reports it dead, or its serving lease has expired. No Jupyter starts elsewhere while it is set.
   */
  jupyterHost: ReachableNode | null;
  /**
   * The task id in the latest write of the serving lease, which may still be in flight; `null` if that write revokes it. The lease moves
   * only while the route is closed, and is never granted to a container whose old Jupyter may still be running.
   */
  holder: string | null;
  /**
   * The task id of a container that the route does not name, but in which a Jupyter may have been started before this chart; `undefined`
   * until the first grant tells. Its serving lease must expire before Jupyter starts in another container.
   */
  unroutedHost: string | null | undefined;
  /** The task id of a leader whose etcd has died since its Jupyter last answered a probe. Its route is closed without a drain. */
  deadLeader: string | null;
  /** Consecutive attempts to start or to stop Jupyter in the same container. */
  attempts: number;
  /** Consecutive unanswered probes: of the routed Jupyter in `serving`, and of the old Jupyter's container in `fencingOldJupyter`. */
  missedProbes: number;
  /** Task ids of the containers in which Jupyter has failed to start since the route was last open. */
  failedOn: readonly string[];
  /** Whether an overload has begun or ended since the route was last open. It may then explain those failures. */
  hasLoadChanged: boolean;
  /** The cause of the latest failure to start. */
  failure: JupyterFailure;
  /** Failed rounds of start attempts since the route was last open. It determines the backoff. */
  rounds: number;
  /** The roster to pass to the next Jupyter when it starts. */
  roster: Roster | null;
}

export const noFailure: JupyterFailure = { isStorage: false, reason: '' };

export function initialContext({ route }: FailoverInput): FailoverContext {
  return {
    route,
    leader: null,
    jupyterHost: hostNode(route),
    holder: null,
    unroutedHost: undefined,
    deadLeader: null,
    attempts: 0,
    missedProbes: 0,
    failedOn: [],
    hasLoadChanged: false,
    failure: noFailure,
    rounds: 0,
    roster: null,
  };
}

/** The next holder of the serving lease: the leader, or `null` while the old Jupyter may still be running in that same container. */
export function nextHolderOf({ leader, jupyterHost }: Pick<FailoverContext, 'leader' | 'jupyterHost'>): string | null {
  return leader === null || leader.taskId === jupyterHost?.taskId ? null : leader.taskId;
}

/** Whether the leadership has left the routed container and that container is not known to have failed. */
export function isPlannedMove(context: FailoverContext): boolean {
  const { route, jupyterHost, deadLeader } = context;
  return route.container !== null && jupyterHost !== null && jupyterHost.taskId !== deadLeader && nextHolderOf(context) !== null;
}

/** The backoff before the next round of attempts to start Jupyter. */
export function jupyterBackoffMs({ rounds }: FailoverContext): number {
  return backoffMs(rounds, 1, { firstMs: limits.jupyterBackoffMs, maxMs: limits.jupyterBackoffMaxMs });
}

/** The container in which a Jupyter may still be running, even if the route is closed. */
function hostNode(route: JupyterRoute): ReachableNode | null {
  const jupyterHost = hostOf(route);
  return jupyterHost === null ? null : { taskId: jupyterHost.container, address: jupyterHost.address };
}

export const leaderOf = ({ leader }: FailoverContext): ReachableNode => required(leader, 'a leader');
export const jupyterHostOf = ({ jupyterHost }: FailoverContext): ReachableNode => required(jupyterHost, 'the container of the old Jupyter');

export function routedNodeOf({ route }: FailoverContext): ReachableNode {
  return required(route.container === null ? null : { taskId: route.container, address: route.address }, 'an open route');
}
