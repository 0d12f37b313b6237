/** Feeds the cluster statechart's snapshots and events to a `FailoverTracker`. */
import type { Actor, SnapshotFrom } from 'xstate';
import { reportOfTask } from '../../domain/containers/container-reports.ts';
import type { Failover, FailoverPhase, JupyterHost } from '../../domain/monitoring/failovers.ts';
import { hostOf } from '../../domain/jupyter/jupyter-route.ts';
import type { clusterMachine } from '../../machines/cluster/cluster.machine.ts';
import { statusesOf, type ClusterSnapshot } from '../cluster-facts.ts';
import { FailoverTracker, type LastSeen } from './tracker.ts';

type StoredCluster = ClusterSnapshot['context']['stored'];
type FailoverActor = NonNullable<ClusterSnapshot['children']['failover']>;

interface Watch {
  readonly now: () => number;
  /** When this daemon's probes of the gateway began to fail, if they do. A standby probes too. */
  readonly refusingSinceMs: () => number | undefined;
  readonly lastSeen?: LastSeen;
  /** Called with each new entry, and again if its cause changes. */
  readonly onFailover: (failover: Failover) => void;
}

export function watchFailovers(actor: Actor<typeof clusterMachine>, { now, refusingSinceMs, lastSeen, onFailover }: Watch): void {
  const tracker = new FailoverTracker(lastSeen);
  const publish = (failover: Failover | null): void => (failover === null ? undefined : onFailover(failover));
  let loaded: StoredCluster | undefined;
  let failover: FailoverActor | undefined;
  let isServed = false;
  const notePhase = (snapshot: ClusterSnapshot, atMs: number): void => {
    if (!isServed && failover !== undefined) tracker.notePhase(phaseOf(snapshot, failover.getSnapshot()), atMs);
  };
  actor.on('decision', (event) => publish(tracker.noteEvent(event, now())));
  const next = (snapshot: ClusterSnapshot): void => {
    if (!snapshot.hasTag('managing')) return;
    const { stored, route, healthy, leader, reports } = snapshot.context;
    if (stored !== loaded) tracker.resume(stored.route, lastHostOf(stored), refusingSinceMs() ?? now());
    loaded = stored;
    const routed = route.container ?? '';
    // Gateways hold new requests as soon as another container leads. The route counts as open until those in flight have finished.
    isServed = healthy.includes(routed) && (leader?.taskId ?? routed) === routed && !snapshot.hasTag('jupyterUnresponsive');
    if (failover !== snapshot.children.failover) {
      failover = snapshot.children.failover;
      // The failover chart does not report all of its steps to the cluster chart.
      failover?.subscribe({ next: () => notePhase(actor.getSnapshot(), now()), error: () => undefined });
    }
    const atMs = now();
    notePhase(snapshot, atMs);
    publish(tracker.noteRoute({ ...route, isServed }, reportOfTask(reports, routed)?.hostname ?? null, atMs));
    tracker.noteFollowers(statusesOf(snapshot).flatMap(({ taskId, raftTerm }) => (raftTerm === leader?.raftTerm ? taskId : [])));
  };
  // The actor's owner reports its errors. Without a callback, XState would rethrow them.
  actor.subscribe({ next, error: () => undefined });
}

/** Returns the failover's current phase. Steps overlap, so time counts for the earliest one that is incomplete. */
function phaseOf({ context: { leader, healthy } }: ClusterSnapshot, failover: SnapshotFrom<FailoverActor>): FailoverPhase {
  if (failover.hasTag('startingJupyter')) return 'jupyter';
  const { route } = failover.context;
  // The old leader stays in the context until a poll has failed. A new one is not listed as healthy until the next poll.
  if (leader === null || (leader.taskId === hostOf(route)?.container && !healthy.includes(leader.taskId))) return 'election';
  if (failover.hasTag('writingRoute')) return 'route';
  // With a healthy leader and an open route, it is Jupyter that does not respond.
  return failover.hasTag('routeOpen') && route.container === leader.taskId ? 'jupyter' : 'fencing';
}

/** Returns where Jupyter last ran, or `null`. After a teardown, the route still names its last container, but the hostnames are gone. */
function lastHostOf({ route, names, intents }: StoredCluster): JupyterHost | null {
  const taskId = hostOf(route)?.container;
  if (taskId === undefined || names.length === 0) return null;
  return { taskId, agent: intents.find((intent) => intent.taskId === taskId)?.hostname ?? null };
}
