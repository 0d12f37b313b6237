/** Removes the framework and its stored state. */
import { createEvent } from '../../domain/events/catalog.ts';
import { limits } from '../limits.ts';
import { reportError } from '../report.ts';
import { clusterWords as words } from '../words.ts';
import { chart } from './chart.ts';

export const tearingDown = chart.createStateConfig({
  meta: words.tearingDown,
  description:
    'Asked for by `down`: nothing is launched, repaired or subscribed any more. The framework and its tasks are ended, ' +
    'then what the store knows of them is deleted.',
  initial: 'asking',
  states: {
    asking: {
      invoke: {
        id: 'tearDown',
        src: 'tearDown',
        input: ({ context }) => ({ frameworkId: context.frameworkId }),
        onDone: '#cluster.tornDown',
        onError: { target: 'askingAgain', actions: reportError('mesos.teardown_failed') },
      },
    },
    askingAgain: { after: { [limits.retryMs]: 'asking' } },
  },
  after: {
    [limits.cleanUpMs]: {
      target: 'notTornDown',
      actions: { type: 'say', params: createEvent('mesos.teardown_abandoned', {}) },
    },
  },
});
