/** While paused, the daemon only keeps its lease and renews certificates. */
import { createEvent } from '../../domain/events/catalog.ts';
import type { ClusterTag } from '../../domain/monitoring/tags.ts';
import { retryState } from '../shared/delays.ts';
import { reportWriteError } from '../shared/report.ts';
import { advice, waiting } from '../shared/labels.ts';
import { chart, exitOnFailure } from './chart.ts';

const pauseLabel = waiting('the infra etcd to store the pause', advice.infraEtcd);
const resumingLabel = waiting('the infra etcd to clear the pause', advice.infraEtcd);

const saving: ClusterTag[] = ['paused', 'savingCommand'];
const resuming: ClusterTag[] = [...saving, 'resuming'];

export const paused = chart.createStateConfig({
  description: 'Manual maintenance: containers keep running, and nothing is repaired.',
  invoke: { id: 'certificates', src: 'certificates', onError: exitOnFailure('certificates') },
  on: { 'cluster.tearDown': 'tearingDown' },
  initial: 'savingPause',
  states: {
    savingPause: {
      tags: saving,
      meta: pauseLabel,
      invoke: {
        id: 'savePause',
        src: 'saveCommands',
        input: ({ context }) => ({ commands: { ...context.commands, isPaused: true } }),
        onDone: 'awaitingResume',
        onError: { target: 'retryingPause', actions: reportWriteError('pause command') },
      },
      on: { 'cluster.resume': 'resuming' },
      after: { storeMs: 'retryingPause' },
    },
    retryingPause: { ...retryState('savingPause', pauseLabel), tags: saving, on: { 'cluster.resume': 'resuming' } },
    awaitingResume: {
      tags: 'paused',
      meta: waiting(
        'an operator to run `./regent resume`, because changes and repairs are paused',
        'Run `./regent resume` when your work is done.',
        { name: 'paused' },
      ),
      on: { 'cluster.resume': 'resuming' },
    },
    resuming: {
      tags: resuming,
      meta: resumingLabel,
      invoke: {
        id: 'saveResume',
        src: 'saveCommands',
        input: ({ context }) => ({ commands: { ...context.commands, isPaused: false } }),
        onDone: {
          target: '#cluster.loading',
          actions: { type: 'report', params: createEvent('cluster.resumed', {}) },
        },
        onError: { target: 'retryingResume', actions: reportWriteError('resume command') },
      },
      after: { storeMs: 'retryingResume' },
    },
    retryingResume: { ...retryState('resuming', resumingLabel), tags: resuming },
  },
});
