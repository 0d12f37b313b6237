/** The health of etcd's membership, and recovery from a lost quorum. */
import { assertEvent } from 'xstate';
import { etcdEndpoints, possibleMembers } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { type RecoveryResult } from '../../domain/etcd/membership.ts';
import { emptyNames } from '../../domain/containers/naming.ts';
import { retryState } from '../shared/delays.ts';
import { reportError, reportTimeout, reportWriteError, reportWriteTimeout } from '../shared/report.ts';
import { clusterLabels as labels } from '../shared/labels.ts';
import { chart, leadershipActions } from './chart.ts';
import { votersOf, type ClusterContext } from './context.ts';
import { type Survivors } from './setup.ts';

/** The target is absolute, because several states share this transition. */
const recreateEtcd = { guard: 'areAllMembersDead', target: '#cluster.serving.membership.beginningAnew' } as const;
const rebuild = { guard: 'mustForceNewCluster', target: 'rebuilding' } as const;
const reportAllMembersLost = { type: 'report', params: createEvent('etcd.all_members_lost', {}) } as const;
const reportComplete = {
  type: 'report',
  params: ({ context }: { context: ClusterContext }) => createEvent('etcd.complete', { size: votersOf(context) }),
} as const;

const hasNoSurvivor = ({ event }: { event: { output: RecoveryResult } }): boolean => event.output.kind === 'voteless';
const killStrandedMembers = {
  type: 'killStrandedMembers',
  params: ({ event }: { event: { output: RecoveryResult } }) => event.output,
} as const;

export const membership = chart.createStateConfig({
  initial: 'forming',
  on: {
    'membership.whole': { target: '.whole', actions: leadershipActions },
    'quorum.lost': '.quorumLost',
  },
  states: {
    forming: { meta: labels.forming, always: [recreateEtcd, rebuild] },
    whole: {
      tags: 'membershipComplete',
      meta: labels.whole,
      always: [recreateEtcd, rebuild],
      on: { 'membership.changing': 'repairing' },
    },
    repairing: {
      meta: labels.repairing,
      always: [recreateEtcd, rebuild],
      on: { 'membership.whole': { target: 'whole', actions: [...leadershipActions, reportComplete] } },
    },
    rebuilding: {
      meta: labels.rebuilding,
      description: 'Mesos reports most members dead. A new cluster is forced from the most up-to-date survivor, then others join.',
      always: recreateEtcd,
      // Ignore membership reports from before the forced recovery.
      on: { 'membership.whole': {}, 'quorum.lost': {} },
      initial: 'asking',
      states: {
        asking: {
          invoke: {
            id: 'rebuildEtcd',
            src: 'rebuildEtcd',
            input: survivorsOf,
            onDone: [
              {
                guard: ({ event }) => event.output.kind === 'forced',
                target: 'rebuilt',
                actions: { type: 'reportForced', params: ({ event }) => event.output },
              },
              { guard: hasNoSurvivor, target: 'askingAgain', actions: killStrandedMembers },
              {
                guard: ({ event }) => event.output.kind === 'unconfirmed',
                target: '#cluster.serving.membership.quorumLost',
                actions: { type: 'reportNotForced', params: ({ event }) => event.output },
              },
              { target: 'askingAgain', actions: { type: 'reportNotForced', params: ({ event }) => event.output } },
            ],
            onError: { target: 'askingAgain', actions: reportError('quorum.force_failed') },
          },
          after: { rebuildMs: { target: 'askingAgain', actions: reportTimeout('quorum.force_failed') } },
        },
        askingAgain: {
          description: 'If no survivor leads, only an operator may be able to help. `quorumLost` accepts a recovery, and keeps asking.',
          ...retryState([{ guard: 'hasLostQuorum', target: '#cluster.serving.membership.quorumLost' }, { target: 'asking' }]),
          always: { guard: 'mayHaveMajority', target: '#cluster.serving.membership.repairing' },
        },
        rebuilt: {
          description: 'The next member list and a leader confirm the recovery. Without them, `repairing` detects the loss again.',
          always: { guard: 'isRecovered', target: '#cluster.serving.membership.repairing' },
          after: { rebuildMs: '#cluster.serving.membership.repairing' },
        },
      },
    },
    quorumLost: {
      tags: 'quorumLost',
      meta: labels.quorumLost,
      // Before the first election, there are no hostnames to clear, and the membership chart bootstraps again by itself.
      always: [recreateEtcd, { guard: 'areAllInitialMembersDead', target: 'forming', actions: reportAllMembersLost }],
      initial: 'waiting',
      states: {
        waiting: {
          tags: 'awaitingRecovery',
          after: {
            probeSurvivorsEveryMs: [
              { guard: 'canProbeSurvivors', target: 'asking' },
              { target: 'waiting', reenter: true },
            ],
          },
        },
        asking: {
          tags: 'awaitingRecovery',
          description: 'A new daemon has no member list, so it asks a survivor.',
          invoke: {
            id: 'probeSurvivors',
            src: 'rebuildEtcd',
            input: survivorsOf,
            onDone: [
              {
                guard: ({ event }) => event.output.kind === 'forced',
                target: '#cluster.serving.membership.rebuilding.rebuilt',
                actions: { type: 'reportForced', params: ({ event }) => event.output },
              },
              { target: 'waiting', actions: killStrandedMembers },
            ],
            onError: { target: 'waiting', actions: reportError('quorum.force_failed') },
          },
          after: { rebuildMs: { target: 'waiting', actions: reportTimeout('quorum.force_failed') } },
        },
        recovering: {
          meta: labels.rebuilding,
          description: 'An operator confirms that the unresponsive members are permanently gone, which Mesos cannot know.',
          // The survivor may lead before the command returns, and its result must still be reported.
          on: { 'leader.settled': {} },
          invoke: {
            id: 'recoverEtcd',
            src: 'recoverEtcd',
            input: ({ context, event }) => {
              assertEvent(event, 'etcd.recover');
              return {
                endpoints: etcdEndpoints(context.reports),
                taskId: event.taskId,
                areAllMarkedGone: possibleMembers(context.reports).every(({ taskId }) => context.markedGone.includes(taskId)),
              };
            },
            onDone: [
              { guard: hasNoSurvivor, target: 'waiting', actions: [killStrandedMembers, 'confirmMarkedGone'] },
              {
                target: '#cluster.serving.membership.rebuilding.rebuilt',
                actions: { type: 'reportRecovered', params: ({ event }) => event.output },
              },
            ],
            onError: { target: 'waiting', actions: reportError('quorum.recovery_failed') },
          },
          after: { rebuildMs: { target: 'waiting', actions: reportTimeout('quorum.recovery_failed') } },
        },
      },
      // A repeated report must not interrupt the recovery.
      on: { 'leader.settled': 'repairing', 'etcd.recover': '.recovering', 'quorum.lost': {} },
      entry: {
        type: 'report',
        params: ({ context }) => createEvent('quorum.lost', { members: possibleMembers(context.reports).map(({ taskId }) => taskId) }),
      },
    },
    beginningAnew: {
      meta: labels.beginningAnew,
      description:
        'Mesos reports all members dead. The route is closed, the hostnames are cleared, and a new etcd cluster is bootstrapped.',
      entry: reportAllMembersLost,
      initial: 'closing',
      // Ignore reports about the old etcd cluster. If its route opens late, close it again.
      on: { 'membership.whole': {}, 'quorum.lost': {}, 'service.exposed': '.closing' },
      states: {
        closing: {
          entry: 'closeRouteToDeadHost',
          always: { guard: ({ context }) => context.route.container === null, target: 'forgetting' },
        },
        forgetting: {
          invoke: {
            id: 'clearNames',
            src: 'clearNames',
            input: ({ context }) => ({ names: emptyNames(context.size) }),
            onDone: { target: '#cluster.serving.membership.forming', actions: ['forgetMembers', 'broadcast'] },
            onError: { target: 'forgettingAgain', actions: reportWriteError('cleared hostnames') },
          },
          after: { storeMs: { target: 'forgettingAgain', actions: reportWriteTimeout('cleared hostnames') } },
        },
        forgettingAgain: retryState('closing'),
      },
    },
  },
});

/** The input of a forced recovery: the members to query, and those that may still be running even if they do not respond. */
function survivorsOf({ context }: { context: ClusterContext }): Survivors {
  return {
    endpoints: etcdEndpoints(context.reports),
    mayLive: possibleMembers(context.reports).map(({ taskId }) => taskId),
    policy: context.onQuorumLoss,
  };
}
