/** Tracks the etcd leader, and detects a lost quorum. */
import { not } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterLabels as labels } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart, leadershipActions } from './chart.ts';

/**
 * The quorum counts as lost after `quorumLossMs` without a leader, if too few members are healthy. The report is repeated, because the
 * membership region ignores it during a recovery, which may fail.
 */
const detectQuorumLoss = (target: 'awaitingFirstLeader' | 'electing') =>
  ({
    quorumLossMs: [
      { guard: 'mayQuorumBeSlow', target: 'awaitingSlowMembers' },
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
        'adoptResponding',
        withEvent('sendClusterId'),
        ...leadershipActions,
        {
          type: 'report',
          params: ({ event }) => createEvent('leader.elected', { taskId: event.leader.taskId, term: event.leader.raftTerm }),
        },
      ],
    },
  },
  states: {
    awaitingFirstLeader: { meta: labels.leaderUnknown, after: detectQuorumLoss('awaitingFirstLeader') },
    electing: { meta: labels.electing, after: detectQuorumLoss('electing') },
    awaitingSlowMembers: {
      meta: labels.electing,
      description: 'No leader is known, but the overloaded daemon may only be missing the responses.',
      always: { guard: not('mayQuorumBeSlow'), target: 'electing' },
      after: {
        overloadGraceMs: [{ guard: 'hasLostQuorum', target: 'electing', actions: 'raiseQuorumLost' }, { target: 'electing' }],
      },
    },
    elected: { tags: 'leaderElected', meta: labels.settled, on: { 'leader.vanished': { target: 'electing', actions: 'forgetLeader' } } },
  },
});
