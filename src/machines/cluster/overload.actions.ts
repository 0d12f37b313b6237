/** A timeout is weak evidence while the daemon or the container waits for the CPU or the disk. */
import { reportOfTask } from '../../domain/containers/container-reports.ts';
import { limits } from '../limits.ts';
import { containerId, type ClusterContext, type On } from './context.ts';
import { assignWith, enqueueWith } from './setup.ts';

/** How long measured slowness excuses a container that does not respond; 0 if none was measured. */
export function graceMs({ isOverloaded, slow }: ClusterContext, taskId: string): number {
  if (isOverloaded) return limits.overloadGraceMs;
  return slow.includes(taskId) ? limits.starvedGraceMs : 0;
}

export const overloadActions = {
  noteLoad: assignWith((_, { isOverloaded }: On<'load.changed'>) => ({ isOverloaded })),

  forwardLoad: enqueueWith(({ context, enqueue }, event: On<'load.changed'>) => {
    for (let slot = 0; slot < context.size; slot += 1) enqueue.sendTo(containerId(slot), event);
    enqueue.sendTo('rollout', event);
  }),

  noteSlow: assignWith(({ context: { slow, reports } }, { taskId, isSlow }: On<'container.slow'>) => {
    const others = slow.filter((other) => other !== taskId && reportOfTask(reports, other) !== undefined);
    return { slow: isSlow ? [...others, taskId] : others };
  }),
};
