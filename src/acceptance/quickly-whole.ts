/** Whether a full check is worth its while: it takes all of a small machine's CPU, also from a repair that is under way. */
import { settledLeader } from '../domain/leadership.ts';
import type { ConditionResult } from './conditions.ts';
import type { World } from './world.ts';

/** Conditions that are seen in a moment; the others need logins, writes and a kernel. */
export const quickConditions = ['C1', 'C3', 'C4'];

/** For a member of etcd to answer. */
const answersWithinMs = 300;

export const holds = (conditions: readonly ConditionResult[]): boolean => conditions.every(({ ok }) => ok);

/** @param verify probes the quick conditions, once there is hope that they hold */
export async function isQuicklyWhole(
  world: World,
  verify: (world: World, only: readonly string[]) => Promise<readonly ConditionResult[]>,
): Promise<boolean> {
  return (await seemsWhole(world).catch(() => false)) && holds(await verify(world, quickConditions));
}

/**
 * Whether all containers run, vote and follow one leader, which is exposed. It is asked of Mesos, etcd and the exposure's key alone: each
 * probe inside a container would take CPU from the repair.
 */
async function seemsWhole(world: World): Promise<boolean> {
  const running = (await world.tasks()).filter(({ state }) => state === 'TASK_RUNNING');
  if (running.length !== world.size) return false;
  const statuses = await world.etcd.statuses(
    running.flatMap(({ taskId, address }) => (address === null ? [] : [{ taskId, address }])),
    answersWithinMs,
  );
  const leader = settledLeader(statuses, world.size);
  if (leader === null || statuses.length !== world.size || statuses.some(({ isLearner }) => isLearner)) return false;
  return (await world.exposure()).container === leader.taskId;
}
