/** Turns a derived incident into its entry in the archive. */
import { detailsOf, downtimeOf, incidentLimits, isDaemonStop, type Fault, type Incident } from '../../domain/monitoring/incidents.ts';
import type { DerivedIncident } from '../../inspector/incidents/derive.ts';
import type { Trace } from '../../inspector/incidents/trace.ts';

export type Entry = Omit<Incident, 'id' | 'recordingBytes'>;

/** Deriving an incident takes time in the square of its outages, and must not hold up the daemon. */
const maxObservations = 1_000;

/** Returns the trace that continues a long incident, whose entry then stands for its past. `null` if it is short, over or in an outage. */
export function restOf(trace: Trace, { endMs, outages }: DerivedIncident): Trace | null {
  const index = trace.findLastIndex(({ line }) => line === undefined);
  const state = trace[index];
  if (state === undefined || index < maxObservations || endMs !== null) return null;
  return outages.some(({ startMs, downtimeMs }) => startMs + downtimeMs > state.atMs + 1) ? null : [state, ...trace.slice(index)];
}

/** @param earlier the entry for what preceded the trace */
export function entryOf(derived: DerivedIncident, earlier: Entry | undefined, nowMs: number): Entry {
  const before = earlier === undefined ? { faults: [], outages: [] } : detailsOf(earlier);
  // Sequence numbers mean nothing outside their daemon's feed.
  const stored = ({ atMs, code, sentence, hostnames, agents }: Fault): Fault => ({ atMs, code, sentence, hostnames, agents });
  const isKnown = (fault: Fault): boolean => !isDaemonStop(fault) && before.faults.some(({ sentence }) => sentence === fault.sentence);
  const faults = [...before.faults, ...derived.faults.filter((fault) => !isKnown(fault)).map(stored)];
  // A standby's probes failed at the same time as those of the daemon that it replaced.
  const resumedMs = derived.outages[0]?.startMs ?? Infinity;
  const ended = before.outages
    .map((each) => ({ ...each, downtimeMs: Math.round(Math.min(each.downtimeMs, resumedMs - each.startMs)) }))
    .filter(({ downtimeMs }) => downtimeMs > 0);
  const outages = [...ended, ...derived.outages.map((each) => ({ ...each, cause: stored(each.cause) }))];
  const longest = outages.toSorted((a, b) => b.downtimeMs - a.downtimeMs)[0];
  const { sentence, code, hostnames } = longest?.cause ?? faults.find((fault) => !isDaemonStop(fault)) ?? (faults[0] as Fault);
  return {
    startMs: earlier?.startMs ?? derived.startMs,
    endMs: derived.endMs ?? nowMs,
    outcome: derived.endMs === null ? 'ongoing' : 'recovered',
    cause: sentence,
    causeCode: code,
    hostnames,
    downtimeMs: (earlier?.downtimeMs ?? 0) - downtimeOf(before.outages) + downtimeOf(outages),
    faults: faults.slice(0, incidentLimits.details),
    outages: outages.slice(0, incidentLimits.details),
    hasGap: faults.some(isDaemonStop),
  };
}
