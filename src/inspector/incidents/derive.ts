/** Derives an incident from its trace. The page and the daemon's archive both show this record, so they cannot disagree. */
import type { Seq } from '#inspector/feed-format.ts';
import { taskIdsIn } from '../../domain/containers/container-labels.ts';
import { withFailovers, type Failover } from '../../domain/monitoring/failovers.ts';
import { daemonStopped, downtimeOf, endsDuring, type Fault, type Outage } from '../../domain/monitoring/incidents.ts';
import { DowntimeMeter } from '../downtime.ts';
import { jupyterExited, quote, rankOf } from '../failovers/tracker.ts';
import { gapCodes, routeIn } from '../facts.ts';
import { hasDaemon, isHealthy, isHeard } from '../health.ts';
import { routeStateOf, type Observation, type Trace } from './trace.ts';

export interface DerivedIncident {
  /** The sequence number of its first event. */
  readonly seq: Seq;
  readonly startMs: number;
  /** `null` while the cluster is not healthy. */
  readonly endMs: number | null;
  /** Oldest first, and never empty. */
  readonly faults: readonly SeenFault[];
  /** As the daemon measured them. A recording may have none. */
  readonly failovers: readonly Failover[];
  readonly outages: readonly Outage[];
  readonly downtimeMs: number;
}

export interface SeenFault extends Fault {
  readonly seq: Seq;
}

/** The code of a fault that was injected into a simulation. */
export const injectedCode = 'fault';
/** The events that report the end of a container. Several of them about one container are one fault. */
const lossCodes: readonly unknown[] = ['container.evicting', 'container.lost', 'leader.died', 'container.unreachable'];
const conditionCodes: readonly unknown[] = ['storage.unavailable', 'mesos.disconnected', 'disk.filled'];
export const isRecoveryCode = (code: unknown): boolean => code === 'quorum.forced' || code === 'quorum.recovered';
/** A failed job or backup, or a mistyped password, may coincide with an incident, but never causes one. */
const userCodes = /^(job|backup|login|user)\./;
/** Gateways are probed once a second, so a smaller difference from a failover's downtime is not another outage. */
const probeToleranceMs = 1_000;

export function deriveIncident(trace: Trace, nowMs: number): DerivedIncident {
  const states = trace.slice(1).filter(({ line }) => line === undefined);
  const first = trace.find(({ line }, index) => index > 0 && (line === undefined || line.isFault === true || isGap(line))) ?? trace[0];
  const isNew = (each: Failover): boolean => each.epoch !== trace[0].facts.failover?.epoch && endsDuring(each, first.atMs, null);
  const failovers = withFailovers([], states.flatMap(({ facts }) => facts.failover ?? []).filter(isNew), Infinity);
  const reported = faultsIn(trace);
  const outages = outagesIn(trace, failovers, reported, nowMs);
  const faults = [...new Set([...reported, ...outages.map(({ cause }) => cause)])].toSorted((a, b) => a.atMs - b.atMs);
  // A standby's last successful probe is the best estimate of when the active daemon stopped.
  const outageStarts = failovers.map(({ atMs, isLowerBound, detectionMs }) => atMs - (isLowerBound ? (detectionMs ?? 0) : 0));
  return {
    seq: first.seq,
    startMs: Math.min(first.atMs, ...outageStarts),
    endMs: states[states.findLastIndex(({ facts }) => !isHealthy(facts)) + 1]?.atMs ?? null,
    faults: faults.length > 0 ? faults : [symptomAt(trace, states[0] ?? first)],
    failovers,
    outages,
    downtimeMs: downtimeOf(outages),
  };
}

export const isGap = (line: Observation['line']): boolean => line?.code === gapCodes.takeover || line?.code === gapCodes.omitted;

/** Copies the hostnames and agents of a sentence's containers, because the facts will not keep them. */
function faultOf(trace: Trace, { seq, atMs, facts, line }: Observation, text: string, code: string | null): SeenFault {
  const { cause: sentence } = quote({ code: '', sentence: text });
  const byTask = (valueOf: (taskId: string) => string | undefined): Record<string, string> =>
    Object.fromEntries(taskIdsIn(sentence).flatMap((taskId) => [valueOf(taskId) ?? []].flat().map((value) => [taskId, value])));
  const hostnames = byTask((taskId) => line?.displayNames?.[taskId] ?? facts.displayNames?.[taskId]);
  return { seq, atMs, code, sentence, hostnames, agents: byTask((taskId) => agentOf(trace, taskId)) };
}

function agentOf(trace: Trace, taskId: string): string | undefined {
  for (const { facts } of trace) {
    const agentId = Object.values(facts.containers).find((each) => each.taskId === taskId)?.agentId;
    if (agentId != null) return facts.agents[agentId]?.hostname;
  }
  return undefined;
}

/** Whether a fault names a container or, if it was injected, that container's agent. */
function hits(trace: Trace, { sentence, code }: Fault, taskId: string): boolean {
  if (code !== injectedCode) return taskIdsIn(sentence)[0] === taskId;
  return taskIdsIn(sentence).includes(taskId) || sentence.split(/[\s,;:']+/).includes(agentOf(trace, taskId) ?? ' ');
}

/** Lists what went wrong or was planned, without its consequences. An injected fault stands for the losses that it explains. */
function faultsIn(trace: Trace): readonly SeenFault[] {
  const injected: SeenFault[] = [];
  const observed = new Map<unknown, SeenFault>();
  let isRecovered = false;
  for (const observation of trace) {
    const { code = '', sentence = '', isFault, fields } = observation.line ?? {};
    const { taskId = '', cause, wasRequested } = (fields ?? {}) as { taskId?: string; cause?: string; wasRequested?: boolean };
    const known = observed.get(taskId);
    isRecovered ||= isRecoveryCode(code);
    if (isFault === true) injected.push(faultOf(trace, observation, sentence.replace(/^fault: /, ''), injectedCode));
    else if (code === gapCodes.takeover) observed.set(observation, faultOf(trace, observation, daemonStopped(wasRequested), null));
    else if (conditionCodes.includes(code) && injected.length === 0 && !observed.has(code))
      observed.set(code, faultOf(trace, observation, sentence, code));
    else if (lossCodes.includes(code) && (known === undefined || rankOf(code) < rankOf(known.code))) {
      const isExplained = (cause ?? 'failure') === 'failure' && injected.some((fault) => hits(trace, fault, taskId));
      // Regent replaces the members that its own recovery has left out.
      const isConsequence = isExplained || (isRecovered && code === 'container.evicting' && cause === 'failure');
      const fault = { ...faultOf(trace, observation, sentence, code), ...(known && { seq: known.seq, atMs: known.atMs }) };
      observed.set(taskId, isConsequence ? { ...fault, sentence: '' } : fault);
    }
  }
  return [...injected, ...observed.values().filter(({ sentence }) => sentence !== '')];
}

/** Stands in for a fault that no event reports: the first warning since `sinceMs`, or else what the facts show. */
function symptomAt(trace: Trace, observation: Observation, sinceMs = -Infinity): SeenFault {
  const warning = trace.find(
    ({ atMs, line }) => atMs >= sinceMs && /^(warning|error)$/.test(line?.severity ?? '') && !userCodes.test(line?.code ?? ''),
  );
  if (warning?.line !== undefined) return faultOf(trace, warning, warning.line.sentence, warning.line.code ?? null);
  const { facts } = observation;
  const refusing = facts.gateways?.find(({ answers }) => !answers);
  const symptoms = [
    refusing && `Jupyter is unreachable at ${refusing.address}: ${refusing.why}`,
    !hasDaemon(facts) && 'no daemon is active',
    facts.storage === 'unavailable' && 'the shared storage is unavailable',
    !isHeard(facts) && 'the Mesos master is unreachable',
    ...facts.waitingFor,
  ];
  return faultOf(trace, observation, symptoms.find((each) => typeof each === 'string') ?? 'the cluster is changing its containers', null);
}

type Period = readonly [startMs: number, endMs: number];
const overlapOf = (a: Period, b: Period): number => Math.min(a[1], b[1]) - Math.max(a[0], b[0]);
const periodOf = ({ atMs, downtimeMs }: Failover): Period => [atMs, atMs + downtimeMs];

/** Each failover is an outage, as in the history, unless probes found Jupyter unreachable for longer. */
function outagesIn(trace: Trace, failovers: readonly Failover[], faults: readonly SeenFault[], nowMs: number) {
  const states = trace.filter(({ line }) => line === undefined);
  const meter = new DowntimeMeter(routeIn(trace[0].facts).epoch);
  const probed = states.slice(1).flatMap(({ facts, atMs }): Period[] => {
    const startMs = meter.note(routeStateOf(facts), atMs);
    return startMs === null ? [] : [[startMs, atMs]];
  });
  if (meter.downSinceMs !== null) probed.push([meter.downSinceMs, nowMs]);
  const unattended = states.flatMap(({ facts, atMs }, index): Period[] =>
    hasDaemon(facts) ? [] : [[index === 0 ? -Infinity : atMs, states[index + 1]?.atMs ?? nowMs]],
  );
  const waitOf = (period: Period): number => unattended.reduce((sum, absence) => sum + Math.max(0, overlapOf(absence, period)), 0);

  let periods = failovers.map((failover): { period: Period; failover?: Failover | undefined } => ({
    period: periodOf(failover),
    failover,
  }));
  const isPartlySeen = (period: Period, failover?: Failover): boolean => waitOf(period) > 0 || failover?.isLowerBound === true;
  for (const period of probed) {
    const within = failovers.filter((failover) => overlapOf(period, periodOf(failover)) >= 0);
    // A daemon that took over has seen only a part of the outage, so its measurement is no better than the probes.
    const isExact = within.length > 0 && !within.some((failover) => isPartlySeen(period, failover));
    if (period[1] - period[0] > downtimeOf(within) + (isExact ? probeToleranceMs : 0))
      periods = [...periods.filter(({ failover }) => !within.some((each) => each === failover)), { period, failover: within[0] }];
  }
  periods.sort((a, b) => a.period[0] - b.period[0]);
  return periods.map(({ period, failover }, index) => ({
    startMs: period[0],
    downtimeMs: Math.round(period[1] - period[0]),
    isLowerBound: isPartlySeen(period, failover),
    cause: causeOf(trace, faults, period, periods[index - 1]?.period[0] ?? -Infinity, failover),
    daemonWaitMs: Math.round(waitOf(period)),
  }));
}

/**
 * Finds the fault that hit Jupyter's container or ended etcd's quorum. No other fault causes an outage, however close in time.
 * @param sinceMs the start of the previous outage
 */
function causeOf(trace: Trace, faults: readonly SeenFault[], [startMs, endMs]: Period, sinceMs: number, failover?: Failover): SeenFault {
  const states = trace.filter(({ line, atMs }, index) => index === 0 || (line === undefined && atMs <= startMs));
  const state = { ...(states.at(-1) ?? trace[0]), atMs: startMs };
  const host = failover?.from.taskId ?? states.map(({ facts }) => routeIn(facts).container).findLast((each) => each !== null) ?? '';
  const injectedAt = (taskId: string): SeenFault | undefined =>
    faults.findLast((each) => each.code === injectedCode && each.atMs >= sinceMs && each.atMs <= startMs && hits(trace, each, taskId));
  const { causeCode = null, kind, to } = failover ?? {};
  const injected = injectedAt(host) ?? (causeCode === null && to !== undefined ? injectedAt(to.taskId) : undefined);
  if (injected !== undefined && kind !== 'switchover') return injected;
  // A daemon that took over during the outage has missed what its predecessor logged.
  const loss = faults.find((each) => lossCodes.includes(each.code) && hits(trace, each, host));
  if (loss !== undefined && (lossCodes.includes(causeCode) || (causeCode === null && loss.atMs <= endMs))) return loss;
  // A leader that loses its quorum is not hit itself, and the recovery replaces it only afterwards.
  const isRecovery = trace.some(({ line, atMs }) => isRecoveryCode(line?.code) && atMs >= sinceMs && atMs <= endMs);
  const lastLoss = faults.findLast(({ code, atMs }) => (code === injectedCode || lossCodes.includes(code)) && atMs <= startMs);
  if (isRecovery && lastLoss !== undefined) return lastLoss;
  const refusal = trace.find(({ atMs, facts }) => atMs >= startMs && routeStateOf(facts).isRefusing);
  if (failover === undefined) return symptomAt(trace, refusal ?? state, sinceMs);
  const report = trace.findLast(({ line, atMs }) => line?.code === causeCode && atMs <= endMs);
  const sentence = causeCode === null && isClosedUnderLeader(trace, host, [startMs, endMs]) ? jupyterExited : failover.cause;
  return faultOf(trace, report ?? state, sentence, causeCode);
}

/** Whether the route closed while its container still led. No event reports an exit of Jupyter, and an election may follow by chance. */
function isClosedUnderLeader(trace: Trace, host: string, [startMs, endMs]: Period): boolean {
  const states = trace.filter(({ line, atMs }) => line === undefined && atMs <= endMs);
  return states.some(({ facts, atMs }, index) => {
    const { container, isServed } = routeStateOf((states[index - 1] ?? trace[0]).facts);
    return atMs >= startMs && container === host && isServed && routeIn(facts).container === null && facts.leader?.taskId === host;
  });
}
