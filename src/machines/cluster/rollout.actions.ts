/** The cluster's side of a rollout: it forwards commands and changes to the rollout actor, and records that actor's decisions. */
import { isActive } from '../../domain/changes/rollout.ts';
import { rolloutView, type On } from './context.ts';
import { assignWith, cluster, enqueueWith } from './setup.ts';

export const rolloutActions = {
  forwardRolloutCommand: enqueueWith(({ enqueue }, command: On<'rollout.start' | 'rollout.abort'>) => enqueue.sendTo('rollout', command)),

  updateRollout: cluster.enqueueActions(({ context, enqueue }) => {
    if (isActive(context.rollout)) enqueue.sendTo('rollout', { type: 'cluster.changed', view: rolloutView(context) });
  }),

  noteRollout: assignWith((_, event: On<'rollout.saved'>) => ({ rollout: event.rollout })),

  noteRetiring: assignWith((_, event: On<'rollout.retiring'>) => ({ retiring: event.taskId })),
};
