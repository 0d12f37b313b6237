/** Tracks the etcd leader, and detects a lost quorum. */
import { raise } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { clusterLabels as labels } from '../labels.ts';
import { withEvent } from '../params.ts';
import { chart, leadershipActions } from './chart.ts';

export const leadership = chart.createStateConfig({
  initial: 'unknown',
  on: {
    'leader.settled': {
      target: '.settled',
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
    // The quorum counts as lost after `quorumLossMs` without a leader, if too few members are healthy.
    unknown: {
      meta: labels.leaderUnknown,
      after: {
        quorumLossMs: [
          { guard: 'hasLostQuorum', actions: raise({ type: 'quorum.lost' }) },
          { target: 'unknown', reenter: true },
        ],
      },
    },
    electing: {
      meta: labels.electing,
      after: {
        quorumLossMs: [
          { guard: 'hasLostQuorum', actions: raise({ type: 'quorum.lost' }) },
          { target: 'electing', reenter: true },
        ],
      },
    },
    settled: { meta: labels.settled, on: { 'leader.vanished': { target: 'electing', actions: 'forgetLeader' } } },
  },
});
