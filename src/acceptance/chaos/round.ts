/** One round: a fault, the service watched from outside while it is mended, all conditions, and what was promised for the way. */
import { RegentError } from '../../domain/errors.ts';
import { waitUntil } from '../../local/services.ts';
import { verifyWorld, type ConditionResult } from '../conditions.ts';
import { holds, isQuicklyWhole, quickConditions } from '../quickly-whole.ts';
import { watchService, type ServiceWatch } from '../service-watch.ts';
import type { Outside } from '../../adapters/outside.ts';
import type { World } from '../world.ts';
import { watchClosing } from './closing-watch.ts';
import { endpointOf, setTheScene, type Fault } from './faults.ts';
import { readNames, readNamesWithin } from './names.ts';
import { watchLeaders } from './leaders-watch.ts';
import { brokenPromises, unaskedElections } from './promises.ts';
import { hint } from '../../domain/hint.ts';

export interface Round {
  readonly did: string;
  /** Why a container died, in the daemon's words; `null` where none did. */
  readonly reason: string | null;
  /**
   * Longest time in which no request through the outside address was answered, one that had not ended included. The full check that proves
   * the repair takes all of a small machine's CPU: what is answered late because of it does not count.
   */
  readonly serviceGapMs: number;
  /** Requests that were refused or broke, and why. */
  readonly failedRequests: number;
  readonly failedBecause: readonly string[];
  /** From the fault until C1–C9 held: see `Repair`. */
  readonly repairedMs: number;
  /** What did not hold yet at the last full check but one; empty where the first one found all well. */
  readonly heldLast: readonly string[];
  /** From etcd's election to the closing of the old exposure; `null` where no election was called for, or it was not seen. */
  readonly closedAfterElectionMs: number | null;
  /** What does again what was lost, where that is no container, and how long after the fault it was there; `null` where it never was. */
  readonly successor: { readonly what: string; readonly afterMs: number | null; readonly seen: string | null } | null;
  /** Elections beyond the one that the fault calls for, those that the same container won again included. */
  readonly unaskedElections: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

/** What a round looks at and how long it waits; given, so that tests need no cluster. */
export interface Means {
  readonly verify: (world: World, only?: readonly string[]) => Promise<readonly ConditionResult[]>;
  readonly watch: (outside: Outside, token: string) => Promise<ServiceWatch>;
  readonly takesHoldWithinMs: number;
  readonly repairWithinMs: number;
  /** How much longer than the repair took Jupyter may be silent before the round ends without it. */
  readonly answersWithinMs: number;
}

const realMeans: Means = {
  verify: verifyWorld,
  watch: watchService,
  takesHoldWithinMs: 15_000,
  repairWithinMs: 90_000,
  answersWithinMs: 30_000,
};

interface Repair {
  /** The full check that ended it. */
  readonly conditions: readonly ConditionResult[];
  /** See `Round.serviceGapMs`. */
  readonly gapMs: number;
  /**
   * The latest of three: when the quick conditions held, when the service answered again after that, and when each probe of the full
   * check ended, less what the same probe takes while nothing is wrong.
   */
  readonly repairedMs: number;
  readonly heldLast: readonly string[];
  readonly failed: readonly string[];
}

/** Between two looks at whether the cluster is whole again. */
const lookEveryMs = 50;

export const sentencesOf = (conditions: readonly ConditionResult[]): readonly string[] =>
  conditions.flatMap(({ id, failed }) => failed.map((sentence) => `${id}: ${sentence}`));

/** What the full check at the end of a round found, for the next one; `null` where all did not end well. */
export interface LastCheck {
  conditions: readonly ConditionResult[] | null;
}

/**
 * Plays a round on a cluster that is whole.
 *
 * @param random chooses the victims
 * @param last of the round before on this cluster, and then of this one; without it all conditions are probed first
 * @throws {RegentError} `REGENT_CHAOS` where the cluster is not whole to begin with
 */
export async function play(
  world: World,
  fault: Fault,
  random: () => number,
  last: LastCheck = { conditions: null },
  means: Means = realMeans,
): Promise<Round> {
  const usual = last.conditions ?? (await means.verify(world));
  requireWhole(world, last.conditions === null ? usual : await means.verify(world, quickConditions));
  last.conditions = null;
  const scene = await setTheScene(world, random);
  const before = await readNamesWithin(world, means.takesHoldWithinMs);
  if (before === null)
    throw new RegentError('REGENT_CHAOS', 'the containers do not agree on their names', {
      next: `Retry when ${hint('verify', world.name)} passes.`,
    });
  const watch = await means.watch(world.outside, world.token);
  const { leader, leadership, followers } = scene;
  const elected = watchLeaders(world, leadership, [leader, ...followers].map(endpointOf), fault.changesLeader);
  const closing = fault.changesLeader ? await watchClosing(world, endpointOf(leader).taskId, elected) : null;
  const beganMs = performance.now();
  try {
    const { did, deed, hasTakenHold, successor, reason: expected } = await fault.inject(scene);
    const tookHold = await waitUntil(hasTakenHold, means.takesHoldWithinMs);
    const succeeds = successor !== undefined && tookHold && (await waitUntil(successor.isThere, means.repairWithinMs));
    const afterMs = succeeds ? Math.round(performance.now() - beganMs) : null;
    const broken = (await successor?.aftermath()) ?? [];
    const { conditions, gapMs, repairedMs, heldLast, failed } = await awaitRepair(world, watch, means, usual, beganMs);
    const { failures } = watch.stop();
    const after = await readNames(world);
    await elected.lookAgain();
    const leaders = elected.leaders().map(({ taskId }) => taskId);
    const reason = 'taskId' in deed ? await reasonOf(world, deed.taskId) : null;
    const sentences = [
      ...('taskId' in deed && tookHold && reason === null ? [`the daemon did not report why ${deed.taskId} was lost`] : []),
      ...(reason !== null && expected?.test(reason) === false ? [`the reported reason does not match ${expected.source}: ${reason}`] : []),
      ...(tookHold ? [] : [`the fault had no effect within ${means.takesHoldWithinMs / 1000} s`]),
      ...(successor !== undefined && tookHold && !succeeds
        ? [`timed out after ${means.repairWithinMs / 1000} s waiting for: ${successor.what}`]
        : []),
      ...broken,
      ...failed,
      ...(tookHold ? brokenPromises({ clusterName: world.name, deed, before, after, leaders, failures }) : []),
    ];
    const ok = sentences.length === 0;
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
      failed: sentences,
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

/** @throws {RegentError} `REGENT_CHAOS` where a condition does not hold: a fault would show nothing */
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
  means: Means,
  usual: readonly ConditionResult[],
  beganMs: number,
): Promise<Repair> {
  const { verify, repairWithinMs, answersWithinMs } = means;
  const since = (): number => Math.round(performance.now() - beganMs);
  await waitUntil(() => isQuicklyWhole(world, verify), repairWithinMs, lookEveryMs);
  const quickMs = since();
  // An open gap must be seen to close, but a service that stays silent must not hold the round for ever.
  const answeredMs = await within(watch.nextAnswer().then(since), answersWithinMs);
  const gapMs = watch.longestMs();
  let heldLast: readonly string[] = [];
  for (;;) {
    const askedMs = since();
    const conditions = await verify(world);
    if (!holds(conditions) && since() <= repairWithinMs) {
      heldLast = sentencesOf(conditions);
      continue;
    }
    const silent = answeredMs === null ? [`Jupyter did not answer within ${(quickMs + answersWithinMs) / 1000} s of the fault`] : [];
    const provedMs = conditions.map(({ id, tookMs }) => askedMs + tookMs - (usual.find((one) => one.id === id)?.tookMs ?? 0));
    return {
      conditions,
      // Where the cluster was not whole yet, the silence may have been that of the fault.
      gapMs: heldLast.length === 0 && holds(conditions) ? gapMs : watch.longestMs(),
      repairedMs: holds(conditions) ? Math.round(Math.max(quickMs, answeredMs ?? since(), ...provedMs)) : since(),
      heldLast,
      failed: [...sentencesOf(conditions), ...silent],
    };
  }
}

/** `null` where it takes longer. */
function within<T>(work: Promise<T>, ms: number): Promise<T | null> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<null>((resolve) => (timer = setTimeout(() => resolve(null), ms)));
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}
