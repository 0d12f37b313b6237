import { getHistory } from '../../api/routes/failovers.ts';
import type { Options } from '../../config/options.ts';
import { withContainerLabels } from '../../domain/containers/container-labels.ts';
import { formatDowntime, type Failover, type JupyterHost } from '../../domain/monitoring/failovers.ts';
import { detailsOf, type Incident, type Outage } from '../../domain/monitoring/incidents.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Cluster } from '../../operations/target.ts';
import { printResult, table, type Output } from '../../util/output.ts';

export async function history(options: Options, output: Output): Promise<number> {
  await printHistory(await findCluster(options, { allowsStandby: true }), output);
  return 0;
}

export async function printHistory({ name, api }: Cluster, output: Output): Promise<void> {
  const { failovers, incidents = [] } = await api.call(getHistory, undefined);
  const header = ['TIME', 'ID', 'KIND', 'FROM', 'TO', 'DOWNTIME', 'CAUSE'];
  const rows = [
    ...failovers.map((each) => rowOf(name, withDerivedCause(each, incidents))),
    ...incidents.flatMap((each) =>
      rowsOfIncident(
        each,
        failovers.filter(({ incident }) => incident === each.id),
      ),
    ),
  ];
  rows.sort(([a = ''], [b = '']) => a.localeCompare(b));
  const canReplay = incidents.some(({ recordingBytes }) => recordingBytes > 0);
  const advice = canReplay ? '\n\nReplay one with `./regent inspect --incident ID`.' : '';
  const text = rows.length === 0 ? `No failover of ${name} is recorded.` : `${table([header, ...rows])}${advice}`;
  printResult(output, { name, failovers, incidents }, text);
}

function rowOf(name: string, failover: Failover & { readonly incident?: number | null }): readonly string[] {
  const { atMs, incident, kind, from, to, cause } = failover;
  // The container that serves Jupyter is the leader, which is named NAME-0.
  const labelled = (text: string, { taskId }: JupyterHost): string => withContainerLabels(text, { [taskId]: nameAt(name, 0) });
  const placeOf = (host: JupyterHost): string => labelled(host.agent === null ? host.taskId : `${host.taskId} on ${host.agent}`, host);
  return [timeOf(atMs), String(incident ?? '-'), kind, placeOf(from), placeOf(to), formatDowntime(failover), labelled(cause, from)];
}

const isWithin = ({ atMs }: Failover, { startMs, downtimeMs }: Outage): boolean => atMs >= startMs - 1 && atMs <= startMs + downtimeMs;

/** If no event explained a failover when it ended, its incident may know better. */
function withDerivedCause(failover: Failover, incidents: readonly Incident[]): Failover {
  const outage = incidents.flatMap(({ outages = [] }) => outages).find((each) => isWithin(failover, each));
  return failover.causeCode === null && outage !== undefined ? { ...failover, cause: outage.cause.sentence } : failover;
}

/** A row for the faults and the downtime that the rows of the incident's failovers do not show, if there are any. */
function rowsOfIncident(incident: Incident, failovers: readonly Failover[]): (readonly string[])[] {
  const { id, outcome, hasGap } = incident;
  if (failovers.length > 0 && incident.faults === undefined) return [];
  const { faults, outages } = detailsOf(incident);
  const shown = outages.filter((outage) => failovers.some((each) => isWithin(each, outage)));
  const others = faults.filter(({ sentence }) => !shown.some(({ cause }) => cause.sentence === sentence));
  if (others[0] === undefined) return [];
  const downtimeMs = shown.reduce((rest, outage) => rest - outage.downtimeMs, incident.downtimeMs);
  const downtime = downtimeMs === 0 ? '-' : formatDowntime({ downtimeMs, isLowerBound: hasGap });
  const kind = outcome === 'ongoing' ? outcome : hasGap ? 'takeover' : 'degraded';
  const waitMs = outages.reduce((sum, { daemonWaitMs }) => sum + daemonWaitMs, 0);
  const wait = waitMs === 0 ? [] : [`Jupyter waited ${formatDowntime({ downtimeMs: waitMs, isLowerBound: true })} for a daemon`];
  const causes = [...others.map(({ sentence, hostnames }) => withContainerLabels(sentence, hostnames)), ...wait];
  return [[timeOf(others[0] === faults[0] ? incident.startMs : others[0].atMs), String(id), kind, '-', '-', downtime, causes.join('; ')]];
}

const timeOf = (atMs: number): string => new Date(atMs).toISOString().replace(/\.\d+/, '');
