/** An incident lasts from when a healthy cluster becomes unhealthy, or loses its active daemon, until it is healthy again. */
import { taskIdsIn, withContainerLabels, type HostnamesByTask } from '../containers/container-labels.ts';
import { formatDowntime, type Downtime, type Failover } from './failovers.ts';

/** `stopped` means that the cluster was stopped before it had recovered. */
export const incidentOutcomes = ['recovered', 'ongoing', 'stopped'] as const;

/** Something that went wrong, or a planned change, as opposed to its consequences. */
export interface Fault {
  readonly atMs: number;
  /** The code of the event that `sentence` quotes; `null` if no event reports the fault. */
  readonly code: string | null;
  readonly sentence: string;
  /** What the tasks in `sentence` were called at the time, and where they ran. */
  readonly hostnames: HostnamesByTask;
  readonly agents: { readonly [taskId: string]: string };
}

/** One stretch of downtime. */
export interface Outage extends Downtime {
  readonly startMs: number;
  readonly cause: Fault;
  /** The part of the downtime in which no daemon was active to end it. */
  readonly daemonWaitMs: number;
}

export interface Incident {
  /** Counts from 1. */
  readonly id: number;
  readonly startMs: number;
  /** Unless the cluster recovered, this is the time up to which the incident is recorded. */
  readonly endMs: number;
  readonly outcome: (typeof incidentOutcomes)[number];
  /** That of the longest outage, or else the first fault. */
  readonly cause: string;
  readonly causeCode: string | null;
  /** What the tasks in `cause` were called at the time. */
  readonly hostnames: HostnamesByTask;
  /** The sum over its outages. */
  readonly downtimeMs: number;
  /** Oldest first, and at most `incidentLimits.details` of each. A stored entry may lack them; see `detailsOf`. */
  readonly faults?: readonly Fault[];
  readonly outages?: readonly Outage[];
  /** Whether a daemon stopped during the incident, so that a part of it went unobserved. */
  readonly hasGap: boolean;
  /** The stored size of its recording; 0 if there is none. */
  readonly recordingBytes: number;
}

const stopped = 'the active daemon stopped';

/** @param wasRequested whether it had been asked to stop, as by `apply`, `upgrade` or `deploy`. `undefined` if it left no such note. */
export const daemonStopped = (wasRequested: boolean | undefined): string =>
  stopped +
  (wasRequested === undefined ? ', in a planned restart or a failure' : wasRequested ? ' for a planned restart' : ' unexpectedly');

export const isDaemonStop = ({ sentence }: Fault): boolean => sentence.startsWith(stopped);

/** The faults and outages of a stored incident. An entry of 0.8.0 or earlier has only one cause and one sum. */
export function detailsOf(incident: Omit<Incident, 'id' | 'recordingBytes'>): Required<Pick<Incident, 'faults' | 'outages'>> {
  const { startMs, downtimeMs, hasGap, hostnames } = incident;
  const cause = { atMs: startMs, code: incident.causeCode, sentence: incident.cause, hostnames, agents: {} };
  const stop = hasGap && !isDaemonStop(cause) ? [{ ...cause, code: null, sentence: stopped }] : [];
  const outages = downtimeMs > 0 ? [{ startMs, downtimeMs, isLowerBound: hasGap, cause, daemonWaitMs: 0 }] : [];
  return { faults: incident.faults ?? [...stop, cause], outages: incident.outages ?? outages };
}

export const downtimeOf = (parts: readonly Downtime[]): number => parts.reduce((sum, { downtimeMs }) => sum + downtimeMs, 0);

/** A fault, with each container under the hostname that it had then, and its agent. */
export function describeFault({ sentence, hostnames, agents }: Pick<Fault, 'sentence' | 'hostnames' | 'agents'>): string {
  const [subject = ''] = taskIdsIn(sentence);
  const hostname = sentence.startsWith(`${subject} `) ? hostnames[subject] : undefined;
  const role = hostname === undefined ? '' : `the ${hostname.endsWith('-0') ? 'leader' : 'follower'} `;
  const placed = Object.entries(agents).reduce(
    (text, [taskId, agent]) => text.replaceAll(RegExp(`${taskId}\\b`, 'g'), () => `${hostnames[taskId] ?? 'a new container'} (${agent})`),
    sentence,
  );
  return role + withContainerLabels(placed, hostnames);
}

export const describeFaults = (faults: readonly Fault[]): string => faults.map(describeFault).join('; ');

/** An outage's fault, and its wait for a daemon. No daemon saw all of that wait. */
export function describeCause({ cause, daemonWaitMs: downtimeMs }: Outage, format?: (ms: number) => string): string {
  const wait = `, and ${formatDowntime({ downtimeMs, isLowerBound: true }, format)} of waiting for a daemon`;
  return describeFault(cause) + (downtimeMs === 0 ? '' : wait);
}

export const incidentLimits = {
  count: 50,
  details: 20,
  /** An incident is over once the cluster has been healthy for this long. */
  settleMs: 1_000,
  /** Of all recordings, and of one. The latter keeps a write well below etcd's request limit of 1.5 MiB. */
  totalBytes: 4 * 1024 ** 2,
  recordingBytes: 512 * 1024,
  /** etcd keeps overwritten values until its next compaction, which is an hour later in Regent's own infra etcd. */
  writtenBytesPerHour: 32 * 1024 ** 2,
} as const;

/** Adds or updates an incident. Beyond the limits, the oldest incidents lose their recordings, and then their entries. */
export function withIncident(incidents: readonly Incident[], added: Incident): readonly Incident[] {
  const newestFirst = [...incidents.filter(({ id }) => id !== added.id), added].toSorted((a, b) => b.id - a.id);
  let bytes = 0;
  return newestFirst
    .slice(0, incidentLimits.count)
    .map((incident) => ((bytes += incident.recordingBytes) > incidentLimits.totalBytes ? { ...incident, recordingBytes: 0 } : incident))
    .reverse();
}

/** Whether the failover ended during this period. */
export function endsDuring({ atMs, downtimeMs }: Failover, startMs: number, endMs: number | null): boolean {
  // The downtime is rounded to whole milliseconds.
  return atMs + downtimeMs + 1 >= startMs && atMs + downtimeMs - 1 <= (endMs ?? Infinity);
}

export const incidentOf = (failover: Failover, incidents: readonly Incident[]): Incident | undefined =>
  incidents.find(({ startMs, endMs, outcome }) => endsDuring(failover, startMs, outcome === 'ongoing' ? null : endMs));
