/** Removes the framework and its stored state. */
import { createEvent } from '../../domain/events/catalog.ts';
import { retryState } from '../shared/delays.ts';
import { reportError } from '../shared/report.ts';
import { advice, waiting } from '../shared/labels.ts';
import { chart } from './chart.ts';

export const tearingDown = chart.createStateConfig({
  tags: 'tearingDown',
  meta: waiting('Mesos to remove the framework and its tasks', advice.master),
  description: 'Requested by `down`: stops all repairs, tears down the framework and its tasks, then deletes their records.',
  // A request in flight may still complete the teardown.
  on: { 'daemon.deposed': {} },
  initial: 'removingFramework',
  states: {
    removingFramework: {
      invoke: {
        id: 'tearDown',
        src: 'tearDown',
        input: ({ context }) => ({ frameworkId: context.frameworkId }),
        onDone: '#cluster.tornDown',
        onError: { target: 'retryingRemoval', actions: reportError('mesos.teardown_failed') },
      },
    },
    retryingRemoval: retryState('removingFramework'),
  },
  after: {
    cleanUpMs: {
      target: 'teardownFailed',
      actions: { type: 'report', params: createEvent('mesos.teardown_abandoned', {}) },
    },
  },
});
