/** Whether the route to Jupyter is open. */
import { createEvent } from '../../domain/events/catalog.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart } from './chart.ts';

export const route = chart.createStateConfig({
  initial: 'closed',
  on: {
    'service.exposed': { target: '.open', actions: withEvent('noteRoute') },
    'service.withdrawn': { target: '.closed', actions: withEvent('noteRoute') },
  },
  states: {
    closed: { meta: waiting('the route to Jupyter to open', 'Check what the Jupyter route waits for.', { name: 'route closed' }) },
    open: {
      tags: 'jupyterServing',
      meta: stable({ name: 'route open' }),
      on: {
        'service.silent': {
          target: 'unresponsive',
          actions: { type: 'report', params: ({ event }) => createEvent('jupyter.unresponsive', { taskId: event.taskId }) },
        },
      },
    },
    unresponsive: {
      tags: 'jupyterUnresponsive',
      meta: waiting('Jupyter to respond', advice.container, { name: 'Jupyter unresponsive', tone: 'bad' }),
    },
  },
});
