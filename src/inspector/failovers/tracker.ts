/** Derives the failover history's entries from what one daemon observes. It reads no clock. */
import { eventsSince, recordEvent } from '../../domain/events/event-log.ts';
import type { EventCode, RegentEvent } from '../../domain/events/catalog.ts';
import type { Failover, FailoverPhase, JupyterHost } from '../../domain/monitoring/failovers.ts';
import type { EventLogEntry } from '../../domain/monitoring/status.ts';
import { attributionWindowMs, DowntimeMeter, type RouteState } from '../downtime.ts';
import { PhaseMeter } from './phase-meter.ts';

/** Bounds the size of the stored history, because Mesos may attach a dump to a reason. */
const maxCauseLength = 300;

export const jupyterExited = 'Jupyter exited';

/** The events that can explain an outage, the most specific first. */
const causeCodes: readonly EventCode[] = [
  'quorum.lost',
  'container.evicting',
  'container.lost',
  'leader.died',
  'leader.transferring',
  'jupyter.relocating',
  'container.unreachable',
  'jupyter.lease_revoked',
  'jupyter.lease_expired',
  'route.drain_cancelled',
  'jupyter.unresponsive',
  'jupyter.down',
];

/** When a container last answered as etcd's leader, and when Jupyter last answered at the cluster's URL. */
export type LastSeen = (taskId: string) => { readonly leaderMs?: number | undefined; readonly jupyterMs?: number | undefined };

export class FailoverTracker {
  readonly #lastSeen: LastSeen;
  /** The last successful probes before the current outage; `null` while Jupyter is served. */
  #seen: ReturnType<LastSeen> | null = null;
  #phases = new PhaseMeter();
  #meter = new DowntimeMeter(0);
  #host: JupyterHost | null = null;
  #hasSeenServing = false;
  /** The possible causes since the route last opened. */
  #events: readonly EventLogEntry[] = [];
  #latest: Failover | null = null;

  constructor(lastSeen: LastSeen = () => ({})) {
    this.#lastSeen = lastSeen;
  }

  /**
   * Starts from the stored route, after a takeover or a pause.
   *
   * @param host the container that served last; `null` for a new cluster
   * @param suspectSinceMs since when Jupyter may have been down
   */
  resume(route: Pick<RouteState, 'epoch' | 'container'>, host: JupyterHost | null, suspectSinceMs: number): void {
    this.#meter = new DowntimeMeter(route.epoch);
    this.#meter.note({ ...route, isServed: false, isRefusing: false }, suspectSinceMs);
    this.#host = host;
    this.#hasSeenServing = false;
    this.#seen = this.#lastSeen(host?.taskId ?? '');
    this.#phases = new PhaseMeter();
    this.#phases.note('election', suspectSinceMs);
  }

  /** Records what the route waits for, if it is not served. Call this before `noteRoute`. */
  notePhase(phase: FailoverPhase, atMs: number): void {
    this.#phases.note(phase, atMs);
  }

  /** Returns the entry that this state completes, if any. `agent` is that of the routed container. */
  noteRoute(route: Omit<RouteState, 'isRefusing'>, agent: string | null, atMs: number): Failover | null {
    const startMs = this.#meter.note({ ...route, isRefusing: false }, atMs);
    const isLowerBound = !this.#hasSeenServing;
    this.#hasSeenServing ||= route.isServed;
    const seen = (this.#seen ??= this.#lastSeen(this.#host?.taskId ?? ''));
    const phases = this.#phases;
    if (route.isServed || startMs !== null) [this.#seen, this.#phases] = [null, new PhaseMeter()];
    if (startMs === null || route.container === null) return null;
    const from = this.#host;
    const to = { taskId: route.container, agent };
    const events = eventsSince(this.#events, startMs - attributionWindowMs);
    this.#host = to;
    this.#events = [];
    if (from === null) return null;
    const event = causeCodes.flatMap((code) => events.filter((each) => each.code === code && concerns(each, from)))[0];
    const kind = from.taskId === to.taskId ? 'restart' : event?.code === 'leader.transferring' ? 'switchover' : 'failover';
    const unexplained = { cause: kind === 'restart' ? jupyterExited : 'etcd elected another leader', causeCode: null };
    const cause = event === undefined ? unexplained : quote(event);
    const measured = {
      downtimeMs: Math.round(atMs - startMs),
      isLowerBound,
      detectionMs: detectionOf(kind, seen, startMs),
      phases: phases.between(startMs, atMs),
    };
    this.#latest = { atMs: startMs, kind, from, to, epoch: route.epoch, ...cause, ...measured };
    return this.#latest;
  }

  /** Records which members follow the current leader. A former host among them has survived its failover, so no later loss caused that. */
  noteFollowers(taskIds: readonly string[]): void {
    if (taskIds.includes(this.#latest?.from.taskId ?? '')) this.#latest = null;
  }

  /** Returns the latest entry with a better cause, if this event is one: a failover often ends before Mesos reports the loss. */
  noteEvent(event: RegentEvent, atMs: number): Failover | null {
    if (event.code === 'leader.transfer_failed') this.#events = this.#events.filter(({ code }) => code !== 'leader.transferring');
    if (!causeCodes.includes(event.code)) return null;
    this.#events = recordEvent(this.#events, event, atMs);
    const latest = this.#latest;
    const isLoss = (event.code === 'container.lost' || event.code === 'container.evicting') && event.fields.cause === 'failure';
    if (!isLoss || latest?.kind !== 'failover' || !concerns(event, latest.from)) return null;
    const isLate = atMs > latest.atMs + latest.downtimeMs + attributionWindowMs;
    if (isLate || rankOf(event.code) >= rankOf(latest.causeCode)) return null;
    this.#latest = { ...latest, ...quote(event) };
    return this.#latest;
  }
}

function detectionOf(kind: Failover['kind'], { leaderMs, jupyterMs }: ReturnType<LastSeen>, startMs: number): number | null {
  if (kind === 'switchover') return 0;
  // A responsive etcd says nothing about a Jupyter that has exited.
  const times = [jupyterMs, kind === 'restart' ? undefined : leaderMs].filter((atMs) => atMs !== undefined);
  return times.length === 0 ? null : Math.max(0, Math.round(startMs - Math.max(...times)));
}

const concerns = ({ fields }: RegentEvent, { taskId }: JupyterHost): boolean => !('taskId' in fields) || fields.taskId === taskId;

export const rankOf = (code: string | null): number => (code === null ? Infinity : causeCodes.findIndex((each) => each === code));

/** A closing sentence that suggests a command, and is outdated once the outage has ended. */
const advice = /\. [^.`]*`\.\/regent .*$/;

export const quote = ({ code, sentence }: { readonly code: string; readonly sentence: string }): Pick<Failover, 'cause' | 'causeCode'> => ({
  cause: sentence.replaceAll(/\s+/g, ' ').replace(advice, '').slice(0, maxCauseLength),
  causeCode: code,
});
