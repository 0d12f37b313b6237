/** The observations from which an incident is derived. The daemon and the page collect them from a feed in the same way. */
import type { DecisionEvent, Seq } from '#inspector/feed-format.ts';
import { fromLegacySentence } from '../../domain/events/legacy.ts';
import { attributionWindowMs, type RouteState } from '../downtime.ts';
import { routeIn, type ClusterFacts } from '../facts.ts';
import { hasDaemon, isHealthy } from '../health.ts';

/** A log entry with the facts of its time, or a change of the facts. */
export interface Observation {
  readonly seq: Seq;
  readonly atMs: number;
  readonly facts: ClusterFacts;
  readonly line?: Omit<DecisionEvent, 'type' | 'seq' | 'atMs'>;
}

/** The last healthy facts, followed by what was observed around and after them. */
export type Trace = readonly [Observation, ...Observation[]];

/** A decision is logged up to this long before its consequences show in the facts. */
const logLeadMs = 1_000;
/** An injected fault that no daemon has noticed for this long belongs to no incident that a later one begins. */
const maxUnnoticedMs = 5_000;
/** Bounds the memory of an incident that lasts for days. Changes of the route and the leader are still added. */
const maxLines = 2_000;

/** Adds an observation while no incident is open. It keeps only the log entries that may explain one that begins now. */
export function leadUp([baseline, ...lines]: Trace, next: Observation): Trace {
  const isRecent = ({ atMs, line }: Observation): boolean =>
    line?.isFault === true
      ? next.atMs - atMs <= (next.line?.isFault === true ? maxUnnoticedMs : (line.forMs ?? 0) + attributionWindowMs)
      : line !== undefined && next.atMs - atMs <= logLeadMs;
  const recent = lines.filter(isRecent);
  return next.line === undefined && isHealthy(next.facts) ? [next, ...recent] : [baseline, ...recent, withCode(next)];
}

/** Adds an observation to an open incident, unless it changes nothing. */
export function extend(trace: Trace, next: Observation): Trace {
  const last = trace.findLast(({ line }) => line === undefined) ?? trace[0];
  const isNew = next.line === undefined ? keyOf(next.facts) !== keyOf(last.facts) : trace.length < maxLines;
  return isNew ? [...trace, withCode(next)] : trace;
}

const keyOf = (facts: ClusterFacts): string =>
  JSON.stringify([isHealthy(facts), hasDaemon(facts), routeStateOf(facts), facts.leader, facts.failover]);

/** The log entries of the first two releases have no code. */
function withCode(observation: Observation): Observation {
  const { line } = observation;
  if (line === undefined || line.code !== undefined) return observation;
  return { ...observation, line: { ...(fromLegacySentence(line.sentence) as Observation['line']), ...line } };
}

export function routeStateOf(facts: ClusterFacts): RouteState {
  const isServed = Object.values(facts.containers).some(({ taskId, etcd }) => taskId === routeIn(facts).container && etcd.healthy);
  return { ...routeIn(facts), isServed, isRefusing: facts.gateways?.some(({ answers }) => !answers) === true };
}
