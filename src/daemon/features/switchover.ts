import { waitFor } from 'xstate';
import { startSwitchover } from '../../api/routes/failovers.ts';
import { RegentError } from '../../domain/errors.ts';
import { findContainer } from '../../domain/find-container.ts';
import { switchoverObstacle } from '../../machines/cluster/switchover.ts';
import { limits } from '../../machines/limits.ts';
import type { ClusterSnapshot } from '../cluster-logic.ts';
import type { Feature } from '../context.ts';

export const switchover: Feature = ({ api, actor, status, onEvent }) => {
  const settle = (isSettled: (snapshot: ClusterSnapshot) => boolean, timeout: number): Promise<unknown> =>
    waitFor(actor, isSettled, { timeout }).catch(() => undefined);

  api.handle(startSwitchover, async ({ candidate, leader }) => {
    const event = {
      type: 'leader.switchover',
      taskId: candidate === undefined ? null : findContainer(candidate, status().containers).taskId,
      why: 'an operator asked for it',
    } as const;
    const obstacleIn = (snapshot: ClusterSnapshot): RegentError | null => {
      if (snapshot.hasTag('paused')) return notNow('the cluster is paused', 'Run `./regent resume` first.');
      const current = snapshot.context.leader?.taskId;
      if (leader !== undefined && current !== undefined && current !== leader) return notNow(`the leader has changed to ${current}`);
      const obstacle = switchoverObstacle(snapshot.context, event.taskId);
      return obstacle === null ? null : notNow(obstacle);
    };
    // The statechart may be storing a command, or pausing after its last step.
    await settle((snapshot) => snapshot.can(event) || obstacleIn(snapshot) !== null, limits.storeMs);
    const snapshot = actor.getSnapshot();
    const obstacle = obstacleIn(snapshot) ?? (snapshot.can(event) ? null : notNow('another planned change is in progress'));
    if (obstacle !== null) throw obstacle;

    const failures: string[] = [];
    const unsubscribe = onEvent(({ code, sentence }) => void (code === 'leader.transfer_failed' && failures.push(sentence)));
    actor.send(event);
    await settle((each) => !each.hasTag('transferringLeadership'), 2 * limits.handOverMs);
    unsubscribe();
    if (failures[0] !== undefined) throw new RegentError('REGENT_NOT_DONE', failures[0], { next: 'Run `./regent status`.' });
    return { epoch: snapshot.context.exposed.epoch };
  });
};

const notNow = (reason: string, next = 'Run `./regent status`.'): RegentError =>
  new RegentError('REGENT_NOT_NOW', `cannot switch over: ${reason}`, { next });
