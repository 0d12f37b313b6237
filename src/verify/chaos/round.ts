/** One chaos round: injects a fault, measures the downtime, then checks all conditions and the guarantees that apply during recovery. */
import { RegentError } from '../../domain/errors.ts';
import { waitUntil } from '../../util/wait.ts';
import { verifyWorld, type ConditionResult } from '../conditions.ts';
import { holds, isQuicklyWhole, quickConditions } from './quick-check.ts';
import { watchService, type ServiceWatch } from './downtime-watch.ts';
import type { Outside } from '../../adapters/outside.ts';
import type { World } from '../cluster-view.ts';
import { watchClosing } from './route-watch.ts';
import { endpointOf, setTheScene, type Fault } from './faults.ts';
import { readNames, readNamesWithin } from './hostnames.ts';
import { watchLeaders } from './leaders-watch.ts';
import { brokenPromises, unaskedElections } from './guarantees.ts';
import { hint } from '../../domain/hint.ts';

export interface Round {
  readonly did: string;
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
  /** The fault's `Done.successor`, if it has one. `afterMs` counts from the fault, and is `null` if the recovery never happened. */
  readonly successor: { readonly what: string; readonly afterMs: number | null; readonly seen: string | null } | null;
  /** Number of elections that the fault did not require, including re-elections of the same container. */
  readonly unaskedElections: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

/** A round's checks and timeouts, injectable so that tests need no cluster. */
export interface Means {
  readonly verify: (world: World, only?: readonly string[]) => Promise<readonly ConditionResult[]>;
  readonly watch: (outside: Outside, token: string) => Promise<ServiceWatch>;
  readonly takesHoldWithinMs: number;
  readonly repairWithinMs: number;
  /** How long to wait for Jupyter to respond after the repair, before the round fails. */
  readonly answersWithinMs: number;
}

const defaultOptions: Means = {
  verify: verifyWorld,
  watch: watchService,
  takesHoldWithinMs: 15_000,
  repairWithinMs: 90_000,
  answersWithinMs: 30_000,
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

export const sentencesOf = (conditions: readonly ConditionResult[]): readonly string[] =>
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
export async function play(
  world: World,
  fault: Fault,
  random: () => number,
  last: LastCheck = { conditions: null },
  options: Means = defaultOptions,
): Promise<Round> {
  const baseline = last.conditions ?? (await options.verify(world));
  requireWhole(world, last.conditions === null ? baseline : await options.verify(world, quickConditions));
  last.conditions = null;
  const scene = await setTheScene(world, random);
  const before = await readNamesWithin(world, options.takesHoldWithinMs);
  if (before === null)
    throw new RegentError('REGENT_CHAOS', 'the containers do not agree on their names', {
      next: `Retry when ${hint('verify', world.name)} passes.`,
    });
  const watch = await options.watch(world.outside, world.token);
  const { leader, leadership, followers } = scene;
  const elected = watchLeaders(world, leadership, [leader, ...followers].map(endpointOf), fault.changesLeader);
  const closing = fault.changesLeader ? await watchClosing(world, endpointOf(leader).taskId, elected) : null;
  const startMs = performance.now();
  try {
    const { did, deed, hasTakenHold, successor, reason: expected } = await fault.inject(scene);
    const tookEffect = await waitUntil(hasTakenHold, options.takesHoldWithinMs);
    const succeeds = successor !== undefined && tookEffect && (await waitUntil(successor.isThere, options.repairWithinMs));
    const afterMs = succeeds ? Math.round(performance.now() - startMs) : null;
    const broken = (await successor?.aftermath()) ?? [];
    const { conditions, gapMs, repairedMs, heldLast, failed } = await awaitRepair(world, watch, options, baseline, startMs);
    const { failures } = watch.stop();
    const after = await readNames(world);
    await elected.lookAgain();
    const leaders = elected.leaders().map(({ taskId }) => taskId);
    const reason = 'taskId' in deed ? await reasonOf(world, deed.taskId) : null;
    const violations = [
      ...('taskId' in deed && tookEffect && reason === null ? [`the daemon did not report why ${deed.taskId} was lost`] : []),
      ...(reason !== null && expected?.test(reason) === false ? [`the reported reason does not match ${expected.source}: ${reason}`] : []),
      ...(tookEffect ? [] : [`the fault had no effect within ${options.takesHoldWithinMs / 1000} s`]),
      ...(successor !== undefined && tookEffect && !succeeds
        ? [`timed out after ${options.repairWithinMs / 1000} s waiting for: ${successor.what}`]
        : []),
      ...broken,
      ...failed,
      ...(tookEffect ? brokenPromises({ clusterName: world.name, deed, before, after, leaders, failures }) : []),
    ];
    const ok = violations.length === 0;
    if (ok) last.conditions = conditions;
    return {
      did,
      reason,
      serviceGapMs: Math.round(gapMs),
      failedRequests: failures.length,
      failedBecause: [...new Set(failures)],
      repairedMs,
      heldLast,
      closedAfterElectionMs: closing?.closedAfterElectionMs() ?? null,
      successor: successor === undefined ? null : { what: successor.what, afterMs, seen: successor.seen?.() ?? null },
      unaskedElections: unaskedElections(deed, leaders),
      ok,
      failed: violations,
    };
  } finally {
    watch.stop();
    elected.stop();
    closing?.stop();
  }
}

async function reasonOf({ parts }: World, taskId: string): Promise<string | null> {
  const { decisions = [] } = (await parts.daemon()) ?? {};
  for (const { code, fields } of decisions) if (code === 'container.lost' && fields.taskId === taskId) return fields.reason;
  return null;
}

/** @throws {RegentError} `REGENT_CHAOS` if a condition fails, because a fault on an unhealthy cluster proves nothing */
export function requireWhole(world: World, conditions: readonly ConditionResult[]): void {
  if (!holds(conditions)) {
    throw new RegentError('REGENT_CHAOS', `the cluster is not healthy: ${sentencesOf(conditions).join('; ')}`, {
      next: `Retry when ${hint('verify', world.name)} passes.`,
    });
  }
}

async function awaitRepair(
  world: World,
  watch: ServiceWatch,
  options: Means,
  baseline: readonly ConditionResult[],
  startMs: number,
): Promise<Repair> {
  const { verify, repairWithinMs, answersWithinMs } = options;
  const since = (): number => Math.round(performance.now() - startMs);
  await waitUntil(() => isQuicklyWhole(world, verify), repairWithinMs, pollIntervalMs);
  const quickMs = since();
  // Wait for a response to end the current outage, but with a timeout, so that a dead service cannot block the round.
  const answeredMs = await withTimeout(watch.nextAnswer().then(since), answersWithinMs);
  const gapMs = watch.longestMs();
  let heldLast: readonly string[] = [];
  for (;;) {
    const checkStartMs = since();
    const conditions = await verify(world);
    if (!holds(conditions) && since() <= repairWithinMs) {
      heldLast = sentencesOf(conditions);
      continue;
    }
    const unresponsive = answeredMs === null ? [`Jupyter did not answer within ${(quickMs + answersWithinMs) / 1000} s of the fault`] : [];
    const provedMs = conditions.map(({ id, tookMs }) => checkStartMs + tookMs - (baseline.find((one) => one.id === id)?.tookMs ?? 0));
    return {
      conditions,
      // If a full check failed, an outage during the checks may be due to the fault, so it counts.
      gapMs: heldLast.length === 0 && holds(conditions) ? gapMs : watch.longestMs(),
      repairedMs: holds(conditions) ? Math.round(Math.max(quickMs, answeredMs ?? since(), ...provedMs)) : since(),
      heldLast,
      failed: [...sentencesOf(conditions), ...unresponsive],
    };
  }
}

/** Resolves to `null` on timeout. */
function withTimeout<T>(work: Promise<T>, ms: number): Promise<T | null> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<null>((resolve) => (timer = setTimeout(() => resolve(null), ms)));
  return Promise.race([work, timeout]).finally(() => clearTimeout(timer));
}
