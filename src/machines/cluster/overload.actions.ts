/** A timeout is weak evidence while the daemon or the container waits for the CPU or the disk. */
import { reportOfTask } from '../../domain/containers/container-reports.ts';
import { limits } from '../shared/limits.ts';
import { type ClusterContext, type On } from './context.ts';
import { assignWith, enqueueWith } from './setup.ts';

/** Mesos finds an agent unreachable by a timeout too, so that counts only for an agent that cannot share the daemon's load. */
function isHostLost({ markedGone, unconfirmed, reports, ownAgent }: ClusterContext, taskId: string): boolean {
  if (markedGone.includes(taskId)) return true;
  if (ownAgent === undefined || !unconfirmed.some((task) => task.taskId === taskId)) return false;
  return (reportOfTask(reports, taskId)?.hostname ?? ownAgent) !== ownAgent;
}

/** How long measured slowness excuses a container that does not respond; 0 if none was measured. */
export function graceMs(context: ClusterContext, taskId: string): number {
  if (context.isOverloaded && !isHostLost(context, taskId)) return limits.overloadGraceMs;
  return context.slow.includes(taskId) ? limits.starvedGraceMs : 0;
}

export const overloadActions = {
  noteLoad: enqueueWith(({ enqueue }, event: On<'load.changed'>) => {
    enqueue.assign({ isOverloaded: event.isOverloaded });
    enqueue.sendTo('daemonLease', event);
  }),

  noteSlow: assignWith(({ context: { slow, reports } }, { taskId, isSlow }: On<'container.slow'>) => {
    const others = slow.filter((other) => other !== taskId && reportOfTask(reports, other) !== undefined);
    return { slow: isSlow ? [...others, taskId] : others };
  }),
};
