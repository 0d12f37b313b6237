/** Tracks the etcd leader, and detects a lost quorum. */
import { not } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart } from './chart.ts';

const electingLabel = waiting('etcd in the containers to elect a leader', advice.etcd);

/**
 * The quorum counts as lost after `quorumLossMs` without a leader, if too few members are healthy. The report is repeated, because the
 * membership region ignores it during a recovery, which may fail.
 */
const detectQuorumLoss = (target: 'awaitingFirstLeader' | 'electing') =>
  ({
    quorumLossMs: [
      { guard: 'mayQuorumBeSlow', target: 'toleratingOverload' },
      { guard: 'hasLostQuorum', target, reenter: true, actions: 'raiseQuorumLost' },
      { target, reenter: true },
    ],
  }) as const;

export const leadership = chart.createStateConfig({
  initial: 'awaitingFirstLeader',
  on: {
    'leader.settled': {
      target: '.elected',
      actions: [
        withEvent('noteLeader'),
        {
          type: 'report',
          params: ({ event }) => createEvent('leader.elected', { taskId: event.leader.taskId, term: event.leader.raftTerm }),
        },
      ],
    },
  },
  states: {
    awaitingFirstLeader: {
      meta: waiting('etcd in the containers to elect its first leader', advice.etcd),
      after: detectQuorumLoss('awaitingFirstLeader'),
    },
    electing: { meta: electingLabel, after: detectQuorumLoss('electing') },
    toleratingOverload: {
      meta: electingLabel,
      description: 'No leader is known, but the overloaded daemon may only be missing the responses.',
      always: { guard: not('mayQuorumBeSlow'), target: 'electing' },
      after: {
        overloadGraceMs: [{ guard: 'hasLostQuorum', target: 'electing', actions: 'raiseQuorumLost' }, { target: 'electing' }],
      },
    },
    elected: {
      tags: 'leaderElected',
      meta: stable({ name: 'leader elected' }),
      on: { 'leader.vanished': { target: 'electing', actions: 'forgetLeader' } },
    },
  },
});
