/** One chaos round: injects a fault, measures the downtime, then checks all conditions and the guarantees that apply during recovery. */
import type { HostnamesByTask } from '../../../domain/containers/container-labels.ts';
import { RegentError } from '../../../domain/errors.ts';
import { waitUntil, withTimeout } from '../../../util/wait.ts';
import { checkConditions, type ConditionResult } from '../conditions.ts';
import { allPass, passesQuickCheck, quickConditions } from './quick-check.ts';
import { watchDowntime, type DowntimeWatch } from './downtime-watch.ts';
import type { GatewayClient } from '../../../adapters/gateway-client.ts';
import type { ChaosCluster } from './cluster.ts';
import { watchRoute } from './route-watch.ts';
import { endpointOf, observeRoles, type Fault } from './faults.ts';
import { awaitHostnames } from './hostnames.ts';
import { watchLeaders } from './leaders-watch.ts';
import { violatedGuarantees, unexpectedElections } from './guarantees.ts';
import { hint } from '../../../domain/hint.ts';

export interface Round {
  readonly did: string;
  /** The hostnames before the fault. */
  readonly hostnames: HostnamesByTask;
  /** The daemon's reason for losing a container, or `null` if none was lost. */
  readonly reason: string | null;
  /**
   * Longest time without a successful response at the cluster's URL, including an outage that is still in progress. Delays during the final
   * full check do not count, because that check saturates a small host's CPUs.
   */
  readonly serviceGapMs: number;
  /** Number of requests that were refused or failed. `failedBecause` has the distinct reasons. */
  readonly failedRequests: number;
  readonly failedBecause: readonly string[];
  /** Time from the fault until C1–C9 passed; see `Repair.repairedMs`. */
  readonly repairedMs: number;
  /** Failures of the last full check that was retried. Empty if the first one passed. */
  readonly heldLast: readonly string[];
  /** Time from etcd's election until the old route closed; `null` if no election was expected or observed. */
  readonly closedAfterElectionMs: number | null;
  /**
   * The fault's `InjectedFault.successor`, if it has one. `afterMs` counts from the fault, and is `null` if the recovery never happened.
   */
  readonly successor: { readonly what: string; readonly afterMs: number | null; readonly seen: string | null } | null;
  /** Number of elections that the fault did not require, including re-elections of the same container. */
  readonly unaskedElections: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

/** The results that need no access to the cluster's machines. Without it, `serviceGapMs` is the downtime that the daemon recorded. */
export type RoundSummary = Pick<Round, 'did' | 'hostnames' | 'reason' | 'serviceGapMs' | 'repairedMs' | 'ok' | 'failed'> & Partial<Round>;

/** A round's checks and timeouts, injectable so that tests need no cluster. */
export interface RoundOptions {
  readonly verify: (cluster: ChaosCluster, only?: readonly string[]) => Promise<readonly ConditionResult[]>;
  readonly watch: (outside: GatewayClient, token: string) => Promise<DowntimeWatch>;
  readonly effectTimeoutMs: number;
  readonly repairTimeoutMs: number;
  /** How long to wait for Jupyter to respond after the repair, before the round fails. */
  readonly responseTimeoutMs: number;
}

const defaultOptions: RoundOptions = {
  verify: checkConditions,
  watch: watchDowntime,
  effectTimeoutMs: 15_000,
  repairTimeoutMs: 90_000,
  responseTimeoutMs: 30_000,
};

interface Repair {
  /** Results of the final full check. */
  readonly conditions: readonly ConditionResult[];
  /** See `Round.serviceGapMs`. */
  readonly gapMs: number;
  /**
   * The latest of three times: when the quick conditions passed, when the service next responded, and when each condition of the full check
   * finished, minus that condition's duration on a healthy cluster.
   */
  readonly repairedMs: number;
  readonly heldLast: readonly string[];
  readonly failed: readonly string[];
}

const pollIntervalMs = 50;

export const failuresOf = (conditions: readonly ConditionResult[]): readonly string[] =>
  conditions.flatMap(({ id, failed }) => failed.map((message) => `${id}: ${message}`));

/** Carries a round's final check over to the next round. `conditions` is `null` if the round failed. */
export interface LastCheck {
  conditions: readonly ConditionResult[] | null;
}

/**
 * Runs one round on a healthy cluster.
 *
 * @param random chooses the victims
 * @param last the previous round's final check, which this round overwrites; if it is empty, all conditions are checked first
 * @throws {RegentError} `REGENT_CHAOS` if the cluster is not healthy at the start
 */
export async function runRound(
  cluster: ChaosCluster,
  fault: Fault,
  random: () => number,
  last: LastCheck = { conditions: null },
  options: RoundOptions = defaultOptions,
): Promise<Round> {
  const baseline = last.conditions ?? (await options.verify(cluster));
  requireHealthy(cluster, last.conditions === null ? baseline : await options.verify(cluster, quickConditions));
  last.conditions = null;
  const context = await observeRoles(cluster, random);
  const before = await awaitHostnames(cluster, options.effectTimeoutMs);
  if (before === null)
    throw new RegentError('REGENT_CHAOS', 'the containers do not agree on their names', {
      next: `Retry when ${hint('verify', cluster.name)} passes.`,
    });
  const watch = await options.watch(cluster.outside, cluster.token);
  const { leader, leadership, followers } = context;
  const elected = watchLeaders(cluster, leadership, [leader, ...followers].map(endpointOf), fault.changesLeader);
  const closing = fault.changesLeader ? await watchRoute(cluster, endpointOf(leader).taskId, elected) : null;
  const startMs = performance.now();
  try {
    const { did, effect, hasTakenEffect, successor, reason: expected } = await fault.inject(context);
    const tookEffect = await waitUntil(hasTakenEffect, options.effectTimeoutMs);
    const succeeds = successor !== undefined && tookEffect && (await waitUntil(successor.isDone, options.repairTimeoutMs));
    const afterMs = succeeds ? Math.round(performance.now() - startMs) : null;
    const recoveryViolations = (await successor?.finish()) ?? [];
    const { conditions, gapMs, repairedMs, heldLast, failed } = await awaitRepair(cluster, watch, options, baseline, startMs);
    const { failures } = watch.stop();
    const after = await awaitHostnames(cluster, options.effectTimeoutMs);
    await elected.pollAgain();
    const leaders = elected.leaders().map(({ taskId }) => taskId);
    const losses = await readLosses(cluster);
    const reason = losses.find(({ taskId }) => 'taskId' in effect && taskId === effect.taskId)?.reason ?? null;
    const moved = losses.filter(({ cause }) => cause !== 'failure').map(({ taskId }) => taskId);
    const violations = [
      ...('taskId' in effect && tookEffect && reason === null ? [`the daemon did not report why ${effect.taskId} was lost`] : []),
      ...(reason !== null && expected?.test(reason) === false ? [`the reported reason does not match ${expected.source}: ${reason}`] : []),
      ...(tookEffect ? [] : [`the fault had no effect within ${options.effectTimeoutMs / 1000} s`]),
      ...(successor !== undefined && tookEffect && !succeeds
        ? [`timed out after ${options.repairTimeoutMs / 1000} s waiting for: ${successor.what}`]
        : []),
      ...recoveryViolations,
      ...failed,
      ...(tookEffect ? violatedGuarantees({ clusterName: cluster.name, effect, before, after, leaders, failures, moved }) : []),
    ];
    const ok = violations.length === 0;
    if (ok) last.conditions = conditions;
    return {
      did,
      hostnames: Object.fromEntries(Object.entries(before).map(([hostname, taskId]) => [taskId, hostname])),
      reason,
      serviceGapMs: Math.round(gapMs),
      failedRequests: failures.length,
      failedBecause: [...new Set(failures)],
      repairedMs,
      heldLast,
      closedAfterElectionMs: closing?.closedAfterElectionMs() ?? null,
      successor: successor === undefined ? null : { what: successor.what, afterMs, seen: successor.seen?.() ?? null },
      unaskedElections: unexpectedElections(effect, leaders),
      ok,
      failed: violations,
    };
  } finally {
    watch.stop();
    elected.stop();
    closing?.stop();
  }
}

async function readLosses({ parts }: ChaosCluster): Promise<readonly Record<'taskId' | 'cause' | 'reason', string>[]> {
  const { decisions = [] } = (await parts.daemon()) ?? {};
  return decisions.flatMap(({ code, fields }) => (code === 'container.lost' ? [fields] : []));
}

/**
 * Checks that all conditions have passed.
 * @throws {RegentError} `REGENT_CHAOS` if a condition fails, because a fault on an unhealthy cluster proves nothing
 */
export function requireHealthy(cluster: ChaosCluster, conditions: readonly ConditionResult[]): void {
  if (!allPass(conditions)) {
    throw new RegentError('REGENT_CHAOS', `the cluster is not healthy: ${failuresOf(conditions).join('; ')}`, {
      next: `Retry when ${hint('verify', cluster.name)} passes.`,
    });
  }
}

async function awaitRepair(
  cluster: ChaosCluster,
  watch: DowntimeWatch,
  options: RoundOptions,
  baseline: readonly ConditionResult[],
  startMs: number,
): Promise<Repair> {
  const { verify, repairTimeoutMs, responseTimeoutMs } = options;
  const since = (): number => Math.round(performance.now() - startMs);
  await waitUntil(() => passesQuickCheck(cluster, verify), repairTimeoutMs, pollIntervalMs);
  const quickMs = since();
  // Wait for a response to end the current outage, but with a timeout, so that a dead service cannot block the round.
  const respondedMs = await withTimeout(watch.nextResponse().then(since), responseTimeoutMs);
  const gapMs = watch.longestMs();
  let heldLast: readonly string[] = [];
  for (;;) {
    const checkStartMs = since();
    const conditions = await verify(cluster);
    if (!allPass(conditions) && since() <= repairTimeoutMs) {
      heldLast = failuresOf(conditions);
      continue;
    }
    const unresponsive =
      respondedMs === null ? [`Jupyter did not answer within ${(quickMs + responseTimeoutMs) / 1000} s of the fault`] : [];
    const provedMs = conditions.map(({ id, tookMs }) => checkStartMs + tookMs - (baseline.find((one) => one.id === id)?.tookMs ?? 0));
    return {
      conditions,
      // If a full check failed, an outage during the checks may be due to the fault, so it counts.
      gapMs: heldLast.length === 0 && allPass(conditions) ? gapMs : watch.longestMs(),
      repairedMs: allPass(conditions) ? Math.round(Math.max(quickMs, respondedMs ?? since(), ...provedMs)) : since(),
      heldLast,
      failed: [...failuresOf(conditions), ...unresponsive],
    };
  }
}
