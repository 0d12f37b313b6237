/** Whether the route to Jupyter is open. */
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterLabels as labels } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart, leadershipActions } from './chart.ts';

export const route = chart.createStateConfig({
  initial: 'closed',
  on: {
    'service.exposed': { target: '.open', actions: [withEvent('noteRouteOpen'), 'shareRoute', ...leadershipActions] },
    'service.withdrawn': { target: '.closed', actions: [withEvent('noteRouteClosed'), 'shareRoute', ...leadershipActions] },
  },
  states: {
    closed: { meta: labels.withdrawn },
    open: {
      tags: 'jupyterServing',
      meta: labels.exposed,
      on: {
        'service.silent': {
          target: 'jupyterUnresponsive',
          actions: { type: 'report', params: ({ event }) => createEvent('jupyter.unresponsive', { taskId: event.taskId }) },
        },
      },
    },
    jupyterUnresponsive: { tags: 'jupyterUnresponsive', meta: labels.silent },
  },
});
