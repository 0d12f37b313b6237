/** Whether the route to Jupyter is open. */
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterLabels as labels } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart, leadershipActions } from './chart.ts';

export const service = chart.createStateConfig({
  initial: 'withdrawn',
  on: {
    'service.exposed': { target: '.exposed', actions: [withEvent('noteRouteOpen'), 'shareRoute', ...leadershipActions] },
    'service.withdrawn': { target: '.withdrawn', actions: [withEvent('noteRouteClosed'), 'shareRoute', ...leadershipActions] },
  },
  states: {
    withdrawn: { meta: labels.withdrawn },
    exposed: {
      tags: 'jupyterServing',
      meta: labels.exposed,
      on: {
        'service.silent': {
          target: 'silent',
          actions: { type: 'report', params: ({ event }) => createEvent('jupyter.unresponsive', { taskId: event.taskId }) },
        },
      },
    },
    silent: { tags: 'jupyterUnresponsive', meta: labels.silent },
  },
});
