/** The health of etcd's membership, and recovery from a lost quorum. */
import { assertEvent } from 'xstate';
import { etcdEndpoints, possibleMembers } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { type RecoveryResult } from '../../domain/etcd/membership.ts';
import { emptyNames } from '../../domain/containers/naming.ts';
import { retryState } from '../shared/delays.ts';
import { withEvent } from '../shared/params.ts';
import { reportError, reportTimeout, reportWriteError, reportWriteTimeout } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { chart } from './chart.ts';
import { votersOf, type ClusterContext } from './context.ts';
import { type Survivors } from './setup.ts';

const rebuildingLabel = waiting('a new etcd cluster to be forced from a survivor', advice.etcd);

/** The target is absolute, because several states share this transition. */
const recreateEtcd = { guard: 'areAllMembersDead', target: '#cluster.managing.membership.recreatingEtcd' } as const;
const rebuild = { guard: 'mustForceNewCluster', target: 'forcingNewCluster' } as const;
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
  initial: 'bootstrapping',
  on: {
    'membership.whole': { target: '.complete', actions: 'shareLeadership' },
    'quorum.lost': '.quorumLost',
    'members.listed': { actions: withEvent('noteListed') },
    'membership.bootstrap': { actions: withEvent('startInitialMembers') },
    'membership.formationFailed': { actions: withEvent('evictInitialMembers') },
    'member.start': { actions: withEvent('startJoiningMember') },
  },
  states: {
    bootstrapping: { meta: waiting('the containers to bootstrap etcd', 'Check the missing container.'), always: [recreateEtcd, rebuild] },
    complete: {
      tags: 'membershipComplete',
      meta: stable({ name: 'membership complete' }),
      always: [recreateEtcd, rebuild],
      on: { 'membership.changing': 'repairing' },
    },
    repairing: {
      meta: waiting("etcd's member list to match the running containers", advice.retries),
      always: [recreateEtcd, rebuild],
      on: { 'membership.whole': { target: 'complete', actions: ['shareLeadership', reportComplete] } },
    },
    forcingNewCluster: {
      meta: rebuildingLabel,
      description: 'Mesos reports most members dead. A new cluster is forced from the most up-to-date survivor, then others join.',
      always: recreateEtcd,
      // Ignore membership reports from before the forced recovery.
      on: { 'membership.whole': {}, 'quorum.lost': {} },
      initial: 'forcing',
      states: {
        forcing: {
          invoke: {
            id: 'rebuildEtcd',
            src: 'rebuildEtcd',
            input: survivorsOf,
            onDone: [
              {
                guard: ({ event }) => event.output.kind === 'forced',
                target: 'awaitingLeader',
                actions: { type: 'reportForced', params: ({ event }) => event.output },
              },
              { guard: hasNoSurvivor, target: 'retryingForce', actions: killStrandedMembers },
              {
                guard: ({ event }) => event.output.kind === 'unconfirmed',
                target: '#cluster.managing.membership.quorumLost',
                actions: { type: 'reportNotForced', params: ({ event }) => event.output },
              },
              { target: 'retryingForce', actions: { type: 'reportNotForced', params: ({ event }) => event.output } },
            ],
            onError: { target: 'retryingForce', actions: reportError('quorum.force_failed') },
          },
          after: { rebuildMs: { target: 'retryingForce', actions: reportTimeout('quorum.force_failed') } },
        },
        retryingForce: {
          description: 'If no survivor leads, only an operator may be able to help. `quorumLost` accepts a recovery, and keeps asking.',
          ...retryState([{ guard: 'hasLostQuorum', target: '#cluster.managing.membership.quorumLost' }, { target: 'forcing' }]),
          always: { guard: 'mayHaveMajority', target: '#cluster.managing.membership.repairing' },
        },
        awaitingLeader: {
          description: 'The next member list and a leader confirm the recovery. Without them, `repairing` detects the loss again.',
          always: { guard: 'isRecovered', target: '#cluster.managing.membership.repairing' },
          after: { rebuildMs: '#cluster.managing.membership.repairing' },
        },
      },
    },
    quorumLost: {
      tags: 'quorumLost',
      meta: waiting(
        'a majority of the etcd members to respond',
        'Restore the containers. If they are permanently gone, run `./regent recover`: ' +
          'etcd writes that the surviving members had not received are lost. Files in /shared stay.',
        { tone: 'bad' },
      ),
      // Before the first election, there are no hostnames to clear, and the membership chart bootstraps again by itself.
      always: [recreateEtcd, { guard: 'areAllInitialMembersDead', target: 'bootstrapping', actions: reportAllMembersLost }],
      initial: 'awaitingOperator',
      states: {
        awaitingOperator: {
          tags: 'awaitingRecovery',
          after: {
            probeSurvivorsEveryMs: [
              { guard: 'canProbeSurvivors', target: 'probingSurvivors' },
              { target: 'awaitingOperator', reenter: true },
            ],
          },
        },
        probingSurvivors: {
          tags: 'awaitingRecovery',
          description: 'A new daemon has no member list, so it asks a survivor.',
          invoke: {
            id: 'probeSurvivors',
            src: 'rebuildEtcd',
            input: survivorsOf,
            onDone: [
              {
                guard: ({ event }) => event.output.kind === 'forced',
                target: '#cluster.managing.membership.forcingNewCluster.awaitingLeader',
                actions: { type: 'reportForced', params: ({ event }) => event.output },
              },
              { target: 'awaitingOperator', actions: killStrandedMembers },
            ],
            onError: { target: 'awaitingOperator', actions: reportError('quorum.force_failed') },
          },
          after: { rebuildMs: { target: 'awaitingOperator', actions: reportTimeout('quorum.force_failed') } },
        },
        recovering: {
          meta: rebuildingLabel,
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
              { guard: hasNoSurvivor, target: 'awaitingOperator', actions: [killStrandedMembers, 'confirmMarkedGone'] },
              {
                target: '#cluster.managing.membership.forcingNewCluster.awaitingLeader',
                actions: { type: 'reportRecovered', params: ({ event }) => event.output },
              },
            ],
            onError: { target: 'awaitingOperator', actions: reportError('quorum.recovery_failed') },
          },
          after: { rebuildMs: { target: 'awaitingOperator', actions: reportTimeout('quorum.recovery_failed') } },
        },
      },
      // A repeated report must not interrupt the recovery.
      on: { 'leader.settled': 'repairing', 'etcd.recover': '.recovering', 'quorum.lost': {} },
      entry: {
        type: 'report',
        params: ({ context }) => createEvent('quorum.lost', { members: possibleMembers(context.reports).map(({ taskId }) => taskId) }),
      },
    },
    recreatingEtcd: {
      meta: waiting('the old route and hostnames to be cleared', advice.infraEtcd),
      description:
        'Mesos reports all members dead. The route is closed, the hostnames are cleared, and a new etcd cluster is bootstrapped.',
      entry: reportAllMembersLost,
      initial: 'closingRoute',
      // Ignore reports about the old etcd cluster. If its route opens late, close it again.
      on: { 'membership.whole': {}, 'quorum.lost': {}, 'service.exposed': '.closingRoute' },
      states: {
        closingRoute: {
          entry: 'closeRouteToDeadHost',
          always: { guard: ({ context }) => context.route.container === null, target: 'clearingHostnames' },
        },
        clearingHostnames: {
          invoke: {
            id: 'clearNames',
            src: 'clearNames',
            input: ({ context }) => ({ names: emptyNames(context.size) }),
            onDone: { target: '#cluster.managing.membership.bootstrapping', actions: 'forgetMembers' },
            onError: { target: 'retryingClear', actions: reportWriteError('cleared hostnames') },
          },
          after: { storeMs: { target: 'retryingClear', actions: reportWriteTimeout('cleared hostnames') } },
        },
        retryingClear: retryState('closingRoute'),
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
