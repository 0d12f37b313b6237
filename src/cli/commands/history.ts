import { getHistory } from '../../api/routes/failovers.ts';
import type { Options } from '../../config/options.ts';
import { containerLabel } from '../../domain/containers/container-labels.ts';
import { formatDowntime, type Failover, type JupyterHost } from '../../domain/monitoring/failovers.ts';
import { describeCause, describeFaults, detailsOf, downtimeOf, type Incident, type Outage } from '../../domain/monitoring/incidents.ts';
import { nameAt } from '../../domain/containers/naming.ts';
import { formatTime } from '../../operations/backup/format.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Cluster } from '../../operations/target.ts';
import { printResult, table, type Output } from '../../util/output.ts';

type Move = Failover & { readonly incident?: number | null };

export async function history(options: Options, output: Output): Promise<number> {
  await printHistory(await findCluster(options, { allowsStandby: true }), output);
  return 0;
}

export async function printHistory({ name, api }: Cluster, output: Output): Promise<void> {
  const { failovers, incidents = [] } = await api.call(getHistory, undefined);
  const header = ['TIME', 'ID', 'KIND', 'FROM', 'TO', 'DOWNTIME', 'CAUSE'];
  const outages = incidents.flatMap((each) => each.outages ?? []);
  // Failovers with no successful probe between them are one outage.
  const moves = Map.groupBy(failovers, (each) => outages.findLast((outage) => isWithin(each, outage)) ?? outageOf(name, each));
  const hasMore = ({ id, faults }: Incident): boolean => faults !== undefined || !failovers.some(({ incident }) => incident === id);
  const rows = [
    ...[...moves].map(([outage, within]) => rowOf(name, outage, within)),
    ...incidents.filter(hasMore).flatMap((each) => rowOfRest(each, moves)),
  ];
  rows.sort(([a = ''], [b = '']) => a.localeCompare(b));
  const canReplay = incidents.some(({ recordingBytes }) => recordingBytes > 0);
  const advice = canReplay ? '\n\nReplay one with `./regent inspect --incident ID`.' : '';
  const text = rows.length === 0 ? `No failover of ${name} is recorded.` : `${table([header, ...rows])}${advice}`;
  printResult(output, { name, failovers, incidents }, text);
}

const isWithin = ({ atMs }: Failover, { startMs, downtimeMs }: Outage): boolean => atMs >= startMs - 1 && atMs <= startMs + downtimeMs;

/** Stands in for a failover whose incident is no longer stored, or was stored without outages. */
function outageOf(name: string, { atMs, cause, causeCode, from, downtimeMs, isLowerBound }: Failover): Outage {
  const fault = { atMs, code: causeCode, sentence: cause, hostnames: { [from.taskId]: nameAt(name, 0) }, agents: {} };
  return { startMs: atMs, downtimeMs, isLowerBound, cause: fault, daemonWaitMs: 0 };
}

function rowOf(name: string, outage: Outage, failovers: readonly Move[]): readonly string[] {
  const { incident, kind, from, to } = failovers[0] as Move;
  // The container that serves Jupyter is the leader, which is named NAME-0.
  const placeOf = ({ taskId, agent }: JupyterHost): string =>
    containerLabel(taskId, nameAt(name, 0)) + (agent === null ? '' : ` on ${agent}`);
  const places = [from, failovers.at(-1)?.to ?? to].map(placeOf);
  return [formatTime(outage.startMs), String(incident ?? '-'), kind, ...places, formatDowntime(outage), describeCause(outage)];
}

/** A row for the faults and the downtime that the rows of the incident's failovers do not show, if there are any. */
function rowOfRest(incident: Incident, moves: ReadonlyMap<Outage, unknown>): (readonly string[])[] {
  const { id, outcome, hasGap } = incident;
  const { faults, outages } = detailsOf(incident);
  const shown = outages.filter((outage) => moves.has(outage));
  const others = faults.filter(({ sentence }) => !shown.some(({ cause }) => cause.sentence === sentence));
  if (others[0] === undefined) return [];
  const downtimeMs = incident.downtimeMs - downtimeOf(shown);
  const downtime = downtimeMs === 0 ? '-' : formatDowntime({ downtimeMs, isLowerBound: hasGap });
  const kind = outcome === 'ongoing' ? outcome : hasGap ? 'takeover' : 'degraded';
  return [
    [formatTime(others[0] === faults[0] ? incident.startMs : others[0].atMs), String(id), kind, '-', '-', downtime, describeFaults(others)],
  ];
}
