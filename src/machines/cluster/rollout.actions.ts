/** The cluster's side of a rollout: it forwards commands to the rollout actor, and records that actor's decisions. */
import type { On } from './context.ts';
import { assignWith, enqueueWith } from './setup.ts';

export const rolloutActions = {
  forwardRolloutCommand: enqueueWith(({ enqueue }, command: On<'rollout.start' | 'rollout.abort'>) => enqueue.sendTo('rollout', command)),

  noteRollout: assignWith((_, event: On<'rollout.saved'>) => ({ rollout: event.rollout })),

  noteRetiring: assignWith((_, event: On<'rollout.retiring'>) => ({ retiring: event.taskId })),
};
