import { waitFor } from 'xstate';
import { startSwitchover } from '../../api/routes/failovers.ts';
import { RegentError } from '../../domain/errors.ts';
import { findContainer } from '../../domain/containers/find-container.ts';
import type { ClusterEvent } from '../../machines/cluster/context.ts';
import { switchoverObstacle } from '../../machines/cluster/switchover.ts';
import { limits } from '../../machines/shared/limits.ts';
import type { ClusterSnapshot } from '../cluster-logic.ts';
import type { Feature } from '../context.ts';

export const switchover: Feature = ({ api, actor, status, onEvent, onFullDisk }) => {
  const settle = (isSettled: (snapshot: ClusterSnapshot) => boolean, timeout: number): Promise<unknown> =>
    waitFor(actor, isSettled, { timeout }).catch(() => undefined);

  /** Chooses the next leader if a follower's disk is full. Otherwise returns `null`, which leaves the choice to the transfer. */
  const defaultCandidate = ({ context }: ClusterSnapshot): string | null => {
    const followers = context.healthy.filter((taskId) => switchoverObstacle(context, taskId) === null);
    if (!followers.some((taskId) => onFullDisk.has(taskId))) return null;
    return followers.find((taskId) => !onFullDisk.has(taskId)) ?? followers[0] ?? null;
  };

  api.handle(startSwitchover, async ({ candidate, leader }) => {
    // A daemon that has just taken over does not know the leader yet.
    if (leader !== undefined) await settle((snapshot) => snapshot.context.leader !== null || snapshot.hasTag('paused'), limits.storeMs);
    const wanted = candidate === undefined ? null : findContainer(candidate, status().containers).taskId;
    const { leader: actual, route } = actor.getSnapshot().context;
    // The request is a repetition, and has taken effect. The route may have followed already.
    if (leader !== undefined && actual !== null && actual.taskId !== leader && actual.taskId === (wanted ?? actual.taskId))
      return { epoch: route.container === actual.taskId ? route.epoch - 1 : route.epoch };

    const eventIn = (snapshot: ClusterSnapshot): Extract<ClusterEvent, { type: 'leader.switchover' }> => ({
      type: 'leader.switchover',
      taskId: wanted ?? defaultCandidate(snapshot),
      why: 'an operator asked for it',
    });
    const obstacleIn = (snapshot: ClusterSnapshot): RegentError | null => {
      if (snapshot.hasTag('paused')) return notNow('the cluster is paused', 'Run `./regent resume` first.');
      const current = snapshot.context.leader?.taskId;
      if (leader !== undefined && current !== undefined && current !== leader) return notNow(`the leader has changed to ${current}`);
      const { taskId } = eventIn(snapshot);
      const obstacle = switchoverObstacle(snapshot.context, taskId);
      if (obstacle !== null) return notNow(obstacle);
      return taskId !== null && onFullDisk.has(taskId) ? notNow(`${taskId} is on a full disk`, 'Free up space on its host.') : null;
    };
    // The statechart may be storing a command, or pausing after its last step.
    await settle((snapshot) => snapshot.can(eventIn(snapshot)) || obstacleIn(snapshot) !== null, limits.storeMs);
    const snapshot = actor.getSnapshot();
    const event = eventIn(snapshot);
    const obstacle = obstacleIn(snapshot) ?? (snapshot.can(event) ? null : notNow('another planned change is in progress'));
    if (obstacle !== null) throw obstacle;

    const failures: string[] = [];
    const unsubscribe = onEvent(({ code, sentence }) => {
      if (code === 'leader.transfer_failed') failures.push(sentence);
    });
    actor.send(event);
    await settle((each) => !each.hasTag('transferringLeadership'), 2 * limits.transferLeadershipMs);
    unsubscribe();
    if (failures[0] !== undefined) throw new RegentError('REGENT_NOT_DONE', failures[0], { next: 'Run `./regent status`.' });
    return { epoch: snapshot.context.route.epoch };
  });
};

const notNow = (reason: string, next = 'Run `./regent status`.'): RegentError =>
  new RegentError('REGENT_NOT_NOW', `cannot switch over: ${reason}`, { next });
