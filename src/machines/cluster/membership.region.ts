/** The health of etcd's membership, and recovery from a lost quorum. */
import { etcdEndpoints, possibleMembers } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import type { RecoveryStep } from '../../domain/etcd/recovery-plan.ts';
import { emptyNames } from '../../domain/containers/naming.ts';
import { retryState } from '../shared/delays.ts';
import { withEvent } from '../shared/params.ts';
import { reportWriteError, reportWriteTimeout } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { chart, exitOnFailure } from './chart.ts';
import { situationOf, votersOf, type ClusterContext, type ClusterEvent } from './context.ts';
import type { RecoveryInput, RecoveryOutput } from '../etcd/recovery.machine.ts';

const rebuildingLabel = waiting('a survey of the members that are left after the quorum loss, or their recovery', advice.etcd);

/** The target is absolute, because several states share this transition. */
const recreateEtcd = { guard: 'areAllMembersDead', target: '#cluster.managing.membership.recreatingEtcd' } as const;
const probeSurvivors = '#cluster.managing.membership.quorumLost.probingSurvivors';
const rebuild = { guard: 'mustForceNewCluster', target: 'forcingNewCluster' } as const;
const reportAllMembersLost = { type: 'report', params: createEvent('etcd.all_members_lost', {}) } as const;
const reportComplete = {
  type: 'report',
  params: ({ context }: { context: ClusterContext }) => createEvent('etcd.complete', { size: votersOf(context) }),
} as const;

type Ended = { event: { output: RecoveryOutput } };
const isStep =
  (kind: RecoveryStep['kind']) =>
  ({ event }: Ended): boolean =>
    event.output.step?.kind === kind;
const withOutput = <const Type extends string>(type: Type) => ({ type, params: ({ event }: Ended) => event.output });
const noteSurvey = withOutput('noteSurvey');
const reportDeferral = withOutput('reportDeferral');
const killStrandedMembers = withOutput('killStrandedMembers');
const onForced = { guard: isStep('force'), target: '#cluster.managing.membership.forcingNewCluster.awaitingLeader' } as const;

/** One attempt to recover. An operator's command confirms it; otherwise the policy decides. */
const recovery = {
  id: 'recovery',
  src: 'recovery',
  input: ({ context, event }: { context: ClusterContext; event: ClusterEvent }): RecoveryInput => ({
    situation: situationOf(context),
    endpoints: etcdEndpoints(context.reports),
    confirmation: event.type === 'etcd.recover' ? event : null,
  }),
  onError: exitOnFailure('recovery', '#cluster.deposed'),
} as const;

export const membership = chart.createStateConfig({
  initial: 'bootstrapping',
  on: {
    'membership.whole': { target: '.complete', actions: 'shareLeadership' },
    'quorum.lost': '.quorumLost.probingSurvivors',
    'members.listed': { actions: withEvent('noteListed') },
    'membership.bootstrap': { actions: withEvent('startInitialMembers') },
    'membership.formationFailed': { actions: withEvent('evictInitialMembers') },
    'member.start': { actions: withEvent('startJoiningMember') },
  },
  states: {
    bootstrapping: {
      tags: 'bootstrapping',
      meta: waiting('the containers to bootstrap etcd', 'Check the missing container.'),
      always: [recreateEtcd, rebuild],
      on: { 'etcd.recover': { actions: withEvent('confirmSeed') } },
    },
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
      tags: 'forcingNewCluster',
      meta: rebuildingLabel,
      description: 'Mesos reports most members dead. A new cluster is forced from the most up-to-date survivor, then others join.',
      always: recreateEtcd,
      // Ignore membership reports from before the forced recovery.
      on: { 'membership.whole': {}, 'quorum.lost': {} },
      initial: 'forcing',
      states: {
        forcing: {
          invoke: {
            ...recovery,
            onDone: [
              onForced,
              { guard: isStep('confirm'), target: '#cluster.managing.membership.quorumLost', actions: [noteSurvey, reportDeferral] },
              { target: 'retryingForce', actions: [reportDeferral, killStrandedMembers] },
            ],
          },
        },
        retryingForce: {
          description: 'If no survivor leads, only an operator may be able to help. `quorumLost` accepts a recovery, and keeps asking.',
          ...retryState([{ guard: 'hasLostQuorum', target: probeSurvivors }, { target: 'forcing' }]),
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
          "etcd writes that are in no log on the survivor's host are lost. Files in /shared stay.",
        { tone: 'bad' },
      ),
      // Before the first election, there are no hostnames to clear, and the membership chart bootstraps again by itself.
      always: [recreateEtcd, { guard: 'areAllInitialMembersDead', target: 'bootstrapping', actions: reportAllMembersLost }],
      initial: 'awaitingOperator',
      states: {
        awaitingOperator: {
          tags: ['awaitingRecovery', 'awaitingOperator'],
          description: 'The quorum may have returned during an attempt.',
          always: { guard: 'isRecovered', target: '#cluster.managing.membership.repairing' },
          after: { probeSurvivorsEveryMs: 'probingSurvivors' },
        },
        probingSurvivors: {
          tags: 'awaitingRecovery',
          description: "Keeps the operator's advice current, and continues a recovery that has begun or that the policy allows.",
          invoke: { ...recovery, onDone: [onForced, { target: 'awaitingOperator', actions: [noteSurvey, killStrandedMembers] }] },
        },
        recovering: {
          meta: rebuildingLabel,
          description: 'An operator confirms that the unresponsive members are permanently gone, which Mesos cannot know.',
          on: {
            // The survivor may lead before the command returns, and its result must still be reported.
            'leader.settled': { actions: 'notifyQuorumRegained' },
            // A repeated command shares this attempt's result.
            'etcd.recover': { actions: withEvent('forwardConfirmation') },
          },
          invoke: {
            ...recovery,
            onDone: [
              onForced,
              { guard: isStep('discard'), target: 'awaitingOperator', actions: [killStrandedMembers, 'confirmMarkedGone'] },
              { target: 'awaitingOperator', actions: [noteSurvey, reportDeferral] },
            ],
          },
        },
      },
      exit: 'forgetSurvey',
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
