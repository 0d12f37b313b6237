/** Feeds the cluster statechart's snapshots and events to a `FailoverTracker`. */
import { reportOfTask } from '../../domain/container-reports.ts';
import type { Failover, JupyterHost } from '../../domain/failovers.ts';
import { hostOf } from '../../domain/jupyter-route.ts';
import type { StoredCluster } from '../../ports/cluster-store.ts';
import { onSnapshot, type ClusterActor } from '../cluster-logic.ts';
import { FailoverTracker } from './tracker.ts';

interface Watch {
  readonly now: () => number;
  /** When this daemon's probes of the gateway began to fail, if they do. A standby probes too. */
  readonly refusingSinceMs: () => number | undefined;
  /** Called with each new entry, and again if its cause changes. */
  readonly onFailover: (failover: Failover) => void;
}

export function watchFailovers(actor: ClusterActor, { now, refusingSinceMs, onFailover }: Watch): void {
  const tracker = new FailoverTracker();
  const publish = (failover: Failover | null): void => (failover === null ? undefined : onFailover(failover));
  let loaded: StoredCluster | undefined;
  actor.on('decision', (event) => publish(tracker.noteEvent(event, now())));
  onSnapshot(actor, (snapshot) => {
    if (!snapshot.hasTag('serving')) return;
    const { stored, exposed, healthy, leader, reports } = snapshot.context;
    if (stored !== loaded) tracker.resume(stored.route, lastHostOf(stored), refusingSinceMs() ?? now());
    loaded = stored;
    const routed = exposed.container ?? '';
    // Gateways hold new requests as soon as another container leads. The route counts as open until those in flight have finished.
    const isServed = healthy.includes(routed) && (leader?.taskId ?? routed) === routed && !snapshot.hasTag('jupyterUnresponsive');
    publish(tracker.noteRoute({ ...exposed, isServed }, reportOfTask(reports, routed)?.hostname ?? null, now()));
  });
}

/** After a teardown, the route still names its last container, but the hostnames are gone. */
function lastHostOf({ route, names, intents }: StoredCluster): JupyterHost | null {
  const taskId = hostOf(route)?.container;
  if (taskId === undefined || names.length === 0) return null;
  return { taskId, agent: intents.find((intent) => intent.taskId === taskId)?.hostname ?? null };
}
