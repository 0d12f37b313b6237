/** Divides the page's feed into incidents. One lasts from when a healthy cluster becomes unhealthy until it is healthy again. */
import type { Seq } from '#inspector/feed-format.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { incidentLimits } from '../../domain/monitoring/incidents.ts';
import { isHealthy } from '../health.ts';
import { deriveIncident, isGap, type DerivedIncident } from '../incidents/derive.ts';
import { extend, leadUp, type Observation, type Trace } from '../incidents/trace.ts';
import { clusterAt } from './cluster-at.ts';
import { milestonesIn, type Milestone } from './milestones.ts';

export interface Incident extends DerivedIncident {
  readonly steps: readonly Milestone[];
  /** The number of failures during the incident, including retries. */
  readonly failures: number;
  /** The most entries that an etcd member was behind the leader. */
  readonly lag: number;
}

/** A fault that was injected into a simulated cluster and has a duration, or a gap in a stored incident. */
interface Period {
  readonly seq: Seq;
  readonly sentence: string;
  readonly startMs: number;
  readonly endMs: number;
}

type Counts = { failures: number; lag: number };

class IncidentReader {
  closed: readonly Incident[] = [];
  readonly faults: Period[] = [];
  readonly gaps: Period[] = [];
  /** `null` until the cluster has been healthy, because its start is not an incident. */
  trace: Trace | null = null;
  open: Counts | null = null;
  /** What the latest closed incident was derived from. */
  latest: { readonly trace: Trace; readonly open: Counts; readonly endMs: number } | null = null;
  #next = 0;

  read(store: Store): this {
    const { entries } = store;
    for (let position = Math.max(this.#next, entries.first); position < entries.end; position += 1) {
      const entry = entries.at(position);
      if (entry !== undefined && this.open !== null && (store.isFailure(entry) || store.againOf(entry) > 0)) this.open.failures += 1;
      if (entry?.type !== '@inspector.decision' && entry?.type !== '@inspector.facts' && entry?.type !== 'gap') continue;
      const { seq, atMs } = entry;
      const line = entry.type === '@inspector.decision' ? entry : undefined;
      if (line?.forMs !== undefined) {
        const { sinceMs = atMs } = (line.fields ?? {}) as { readonly sinceMs?: number };
        (isGap(line) ? this.gaps : this.faults).push({ seq, sentence: line.sentence, startMs: sinceMs, endMs: atMs + line.forMs });
      }
      // A daemon that was lost may have stored no facts.
      const facts = clusterAt(store, position) ?? (isGap(line) ? clusterAt(store, store.last) : null);
      if (facts !== null) this.#take({ seq, atMs, facts, ...(line && { line }) });
    }
    this.#next = entries.end;
    return this;
  }

  /** Returns the ongoing incident as of `nowMs`, if there is one. */
  current(nowMs: number): readonly Incident[] {
    const { trace, open } = this;
    return trace === null || open === null ? [] : [{ ...deriveIncident(trace, nowMs), steps: milestonesIn(trace), ...open }];
  }

  #take(next: Observation): void {
    const { seq, atMs, facts, line } = next;
    const isWell = line === undefined && isHealthy(facts);
    const isUnwell = isGap(line) || (line === undefined && !isWell);
    if (this.trace === null && !isWell && !isGap(line)) return;
    const { latest } = this;
    const [before, ...lines] = this.trace ?? [{ seq, atMs, facts }];
    // As in the archive, a moment of health does not end an incident. The facts may also report its failover only afterwards.
    const isNews = isUnwell || facts.failover?.epoch !== before.facts.failover?.epoch;
    if (this.open === null && isNews && latest !== null && atMs - latest.endMs < incidentLimits.settleMs)
      [this.closed, this.trace, this.open] = [this.closed.slice(0, -1), [...latest.trace, ...lines], latest.open];
    this.trace = (this.open === null ? leadUp : extend)(this.trace ?? [before], next);
    if (isUnwell) this.open ??= { failures: 0, lag: 0 };
    if (this.open === null) return;
    this.open.lag = Math.max(this.open.lag, ...Object.values(facts.containers).map(({ etcd }) => etcd.lag ?? 0));
    if (!isWell) return;
    this.latest = { trace: this.trace, open: this.open, endMs: atMs };
    [this.closed, this.trace, this.open] = [[...this.closed, ...this.current(atMs)], [next], null];
  }
}

const readers = new WeakMap<Store, IncidentReader>();

function readerOf(store: Store): IncidentReader {
  if (!readers.has(store)) readers.set(store, new IncidentReader());
  return (readers.get(store) as IncidentReader).read(store);
}

/** Keeps what the page has seen when it reloads the history, from which the server may have dropped it. */
export function inheritIncidents(store: Store, previous: Store): void {
  const [reader, known] = [readerOf(store), readerOf(previous)];
  const firstMs = incidentsOf(previous)[0]?.startMs;
  if (firstMs === undefined) return;
  reader.closed = [...reader.closed.filter(({ endMs }) => (endMs ?? Infinity) <= firstMs), ...known.closed];
  [reader.trace, reader.open, reader.latest] = [known.trace, known.open, known.latest];
}

/** Returns the injected faults that have a duration, oldest first. */
export const faultsOf = (store: Store): readonly Period[] => readerOf(store).faults;

/** The periods that a stored incident lacks, oldest first. */
export const gapsOf = (store: Store): readonly Period[] => readerOf(store).gaps;

/** Returns the incidents, oldest first. The last incident may be ongoing. */
export function incidentsOf(store: Store): readonly Incident[] {
  const reader = readerOf(store);
  return reader.open === null ? reader.closed : [...reader.closed, ...reader.current(store.atMs)];
}

/** A decision is logged slightly before its consequences show in the facts. */
const logLeadMs = 100;

/** The earliest time at which the incident's first fault may have happened. */
export const earliestMsOf = ({ startMs, faults, failovers }: Incident): number =>
  Math.min(startMs - logLeadMs, faults[0]?.atMs ?? startMs, ...failovers.map(({ atMs, detectionMs }) => atMs - (detectionMs ?? 0)));

/** The last position before anything of the incident happened, but after the previous one. */
export function positionBefore(store: Store, incident: Incident): number {
  const previous = incidentsOf(store).findLast(({ seq }) => seq < incident.seq);
  return Math.max(store.positionAt(earliestMsOf(incident) - 1), store.positionOf(previous?.steps.at(-1)?.seq ?? 0));
}

/** Whether the page still has the incident's events. */
export const isRetained = ({ entries }: Store, { seq }: Incident): boolean => seq >= (entries.at(entries.first)?.seq ?? 0);
