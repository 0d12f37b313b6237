/**
 * The cluster as a whole. It takes charge, finds what a daemon before it left, owns one `container` actor for each wanted
 * container, and brings together what the others report: leader, members, names, and where Jupyter is.
 * It decides placement and names; everything else is decided where it is seen.
 */
import { and, assign, cancel, not, or, raise, stateIn, stopChild } from 'xstate';
import type { Exposure } from '../domain/exposure.ts';
import {
  etcdEndpoints,
  isEveryMemberDead,
  possibleMembers,
  reportOfTask,
  stillHealthy,
  type ContainerReport,
} from '../domain/container-reports.ts';
import { distrustedAgents } from '../domain/launch-troubles.ts';
import { canLose, isMajorityDead, quorum, type Rebuilt } from '../domain/membership.ts';
import { emptyNames } from '../domain/naming.ts';
import { drain, sizes, undrain } from '../domain/orders.ts';
import { containersActions } from './cluster/containers.actions.ts';
import {
  beginning,
  containerId,
  desiredNames,
  isFormed,
  isJupyterAway,
  nodesToAudit,
  nodesToPublish,
  sizeOf,
  tableOf,
  takeOver,
  wantedSize,
  type ClusterContext,
} from './cluster/context.ts';
import { etcdActions } from './cluster/etcd.actions.ts';
import { isSmaller, isToSpread, leavingContainers, leavingStep, maintenanceActions, spreadStep } from './cluster/maintenance.actions.ts';
import { mesosActions } from './cluster/mesos.actions.ts';
import { serviceActions } from './cluster/service.actions.ts';
import { cluster, type Survivors } from './cluster/setup.ts';
import { limits } from './limits.ts';
import { reasonOf } from './slots.ts';
import { clusterWords as words } from './words.ts';

/** A part that ends by an error is a bug: the daemon ends, says so, and is started again. */
const partFailed = (part: string) =>
  ({
    target: 'deposed',
    actions: {
      type: 'say',
      params: ({ event }: { event: { error: unknown } }) => ({
        sentence: `${part} failed, so this daemon ends and is started again: ${reasonOf(event.error)}`,
      }),
    },
  }) as const;

/** An order to scale that came too early; a later order takes its place. */
const waitingScale = 'waitingScale';

const tellLeadership = ['tellRoles', 'tellWhereJupyterBelongs'] as const;

/** From wherever the membership stands. */
const beginAnew = { guard: 'isExtinct', target: '#cluster.serving.membership.beginningAnew' } as const;
const rebuild = { guard: 'goesOnAlone', target: 'rebuilding' } as const;

const isVoteless = ({ event }: { event: { output: Rebuilt } }): boolean => event.output.kind === 'voteless';
const endVoteless = { type: 'endVoteless', params: ({ event }: { event: { output: Rebuilt } }) => event.output } as const;

export const clusterMachine = cluster
  .extend({
    actions: { ...containersActions, ...mesosActions, ...etcdActions, ...serviceActions, ...maintenanceActions },
    guards: {
      hasNamesToGive: ({ context }) => desiredNames(context) !== context.names,
      hasNamesToPublish: ({ context }) => nodesToPublish(context).length > 0,
      isJupyterAway: ({ context }) => isJupyterAway(context),
      hasContainerToLaunch: ({ context }) => Object.values(context.reports).some(({ phase }) => phase === 'wanted'),
      hasNamesToAudit: ({ context }) => nodesToAudit(context).length > 0,
      hasLostQuorum: ({ context }) => isFormed(context) && stillHealthy(context.reports, context.healthy).length < quorum(context.size),
      isSpareable: ({ context, event }) =>
        event.type === 'container.silent' && canLose(context.listed, stillHealthy(context.reports, context.healthy), [event.taskId]),
      // Nothing can be lost any more: by Mesos' own word no member of the etcd cluster that was formed lives.
      isExtinct: ({ context }) => isFormed(context) && isEveryMemberDead(context.reports, context.size),
      mayAskSurvivor: ({ context }) =>
        context.onQuorumLoss !== 'ask' && isFormed(context) && Object.keys(context.reports).length === context.size,
      mayHaveMajority: ({ context }) => !hasDeadMajority(context),
      goesOnAlone: ({ context }) => context.onQuorumLoss !== 'ask' && hasDeadMajority(context),
      isForming: ({ context }) => Object.keys(context.published).length === 0,
      isToSpread: ({ context }) => isToSpread(context),
      hasRoomElsewhere: ({ context, event }) => spreadStep(context, event) !== null,
      hasShortage: ({ context }) => context.shortage !== '',
      hasDistrusted: ({ context }) => distrustedAgents(context.troubles).length > 0,
    },
  })
  .createMachine({
    id: 'cluster',
    context: ({ input }) => beginning(input),
    initial: 'takingCharge',
    on: { decision: { actions: 'passDecision' } },
    states: {
      takingCharge: {
        meta: words.takingCharge,
        description: 'One daemon at a time: the lease of the one before must have ended.',
        invoke: {
          id: 'takeCharge',
          src: 'takeCharge',
          input: {},
          onDone: 'loading',
          onError: {
            target: 'takingChargeAgain',
            actions: {
              type: 'say',
              params: ({ event }) => ({
                sentence: `this daemon does not hold the lease in the infra etcd yet, so it tries again: ${reasonOf(event.error)}`,
              }),
            },
          },
        },
      },
      takingChargeAgain: { meta: words.takingCharge, after: { [limits.retryMs]: 'takingCharge' } },
      loading: {
        meta: words.loading,
        invoke: {
          id: 'loadCluster',
          src: 'loadCluster',
          input: {},
          onDone: [
            {
              guard: ({ event, context }) =>
                event.output.orders.size === null && sizeOf(event.output) > 0 && sizeOf(event.output) !== context.size,
              target: 'refused',
              actions: {
                type: 'say',
                params: ({ event, context }) => ({
                  sentence:
                    `this daemon ends: the infra etcd has a cluster of ${sizeOf(event.output)} containers, not of ${context.size}. ` +
                    `Start it with --nodes ${sizeOf(event.output)}, then run \`./regent scale ${context.size}\``,
                }),
              },
            },
            {
              guard: ({ event }) => event.output.orders.isPaused,
              target: '#cluster.paused.holding',
              actions: assign(({ context, event }) => takeOver(context, event.output)),
            },
            {
              target: 'serving',
              actions: assign(({ context, event }) => takeOver(context, event.output)),
            },
          ],
          onError: {
            target: 'loadingAgain',
            actions: {
              type: 'say',
              params: ({ event }) => ({
                sentence: `the infra etcd does not return what it knows of the cluster, so it is asked again: ${reasonOf(event.error)}`,
              }),
            },
          },
        },
        after: {
          [limits.storeMs]: {
            target: 'loadingAgain',
            actions: {
              type: 'say',
              params: { sentence: 'the infra etcd does not return what it knows of the cluster in time, so it is asked again' },
            },
          },
        },
      },
      loadingAgain: { meta: words.loading, after: { [limits.retryMs]: 'loading' } },

      serving: {
        type: 'parallel',
        entry: 'spawnContainers',
        exit: Array.from({ length: sizes.most }, (_, slot) => stopChild(containerId(slot))),
        // Each part learns its size from what is stored, as after a restart of the daemon; what runs goes on.
        always: { guard: ({ context }) => isSmaller(context), target: 'loading' },
        invoke: [
          { id: 'watchCharge', src: 'watchCharge', input: {}, onError: partFailed('watching the lease') },
          {
            id: 'mesosSession',
            src: 'mesosSession',
            input: ({ context }) => ({ frameworkId: context.frameworkId }),
            onError: partFailed('the subscription to Mesos'),
          },
          { id: 'leaderWatch', src: 'leaderWatch', onError: partFailed("the watch of etcd's leader") },
          {
            id: 'membership',
            src: 'membership',
            input: ({ context }) => ({ size: context.size, formed: isFormed(context) }),
            onError: partFailed("the care for etcd's members"),
          },
          {
            id: 'gateway',
            src: 'gateway',
            input: ({ context }): { exposure: Exposure } => ({ exposure: context.stored.exposure }),
            onError: partFailed('the exposure of Jupyter'),
          },
          { id: 'storage', src: 'storage', onError: partFailed('the look at the storage') },
          { id: 'snapshots', src: 'snapshots', onError: partFailed('the care for snapshots') },
        ],
        on: {
          'cluster.pause': {
            target: 'paused',
            actions: { type: 'say', params: { sentence: 'paused by an operator: nothing is changed or repaired until `./regent resume`' } },
          },
          'container.changed': {
            actions: ['judgeAgent', 'noteReport', 'broadcast', 'tellWhereJupyterBelongs', 'grantKills', 'giveUpRemoved', 'giveBackEmpty'],
          },
          'container.died': { actions: ['tellJupyterDied', 'haveOthersElect'] },
          // Where no other container answers either, this daemon is cut off, and no container is replaced.
          'container.silent': { guard: 'isSpareable', actions: 'condemn' },
          'container.doubtful': { actions: 'askAfterTask' },
          'offer.unused': { actions: 'giveBackOffer' },
          'offer.rescinded': { actions: 'dropOffers' },
          'agent.failed': { actions: 'askAfterAgent' },
          'agents.leaving': { actions: ['noteLeaving', 'giveBackEmpty'] },
          'agent.staying': { actions: 'noteStaying' },
          'task.changed': { actions: 'routeTask' },
          'leader.silent': { actions: 'condemnSilentLeader' },
          'members.healthy': { actions: ['noteHealthy', 'tellJoined', 'broadcast', 'grantKills'] },
          'members.listed': { actions: ['noteListed', 'tellVoters', 'tellJoined', 'giveUpRemoved', 'grantKills'] },
          'membership.bootstrap': { actions: 'startEtcd' },
          'membership.formationFailed': { actions: 'condemnFormation' },
          'member.start': { actions: 'startEtcd' },
          'service.condemn': { actions: 'condemn' },
          'member.replace': { actions: 'condemn' },
          'snapshots.kept': { actions: 'noteSnapshots' },
          'etcd.snapshot': { actions: 'passSnapshotOrder' },
          'etcd.restore': { actions: 'passSnapshotOrder' },
          'session.failedOver': {
            target: 'deposed',
            actions: {
              type: 'say',
              params: ({ event }) => ({
                sentence: `another scheduler subscribed to Mesos as this framework, so this daemon ends: ${event.why}`,
              }),
            },
          },
          'daemon.deposed': {
            target: 'deposed',
            actions: {
              type: 'say',
              params: ({ event }) => ({ sentence: `this daemon has lost its lease in the infra etcd, so it ends: ${event.why}` }),
            },
          },
        },
        states: {
          life: {
            initial: 'running',
            states: { running: { meta: words.running, on: { 'cluster.tearDown': '#cluster.tearingDown' } } },
          },

          session: {
            initial: 'subscribing',
            states: {
              subscribing: {
                meta: words.subscribing,
                on: {
                  'session.subscribed': {
                    target: 'recording',
                    actions: assign({ frameworkId: ({ event }) => event.frameworkId }),
                  },
                },
              },
              recording: {
                meta: words.recording,
                description: 'The framework id is kept before anything is launched under it.',
                invoke: {
                  id: 'saveFrameworkId',
                  src: 'saveFrameworkId',
                  input: ({ context }) => ({ frameworkId: context.frameworkId }),
                  onDone: {
                    target: 'subscribed',
                    actions: [
                      'reconcile',
                      'placeOffers',
                      { type: 'say', params: ({ context }) => ({ sentence: `subscribed to Mesos as ${context.frameworkId ?? '?'}` }) },
                    ],
                  },
                  onError: {
                    target: 'recordingAgain',
                    actions: {
                      type: 'say',
                      params: ({ event }) => ({
                        sentence: `the infra etcd does not take the framework's id, so nothing is launched yet: ${reasonOf(event.error)}`,
                      }),
                    },
                  },
                },
                after: {
                  [limits.storeMs]: {
                    target: 'recordingAgain',
                    actions: {
                      type: 'say',
                      params: { sentence: "the infra etcd does not take the framework's id in time, so nothing is launched yet" },
                    },
                  },
                },
                on: { 'offers.received': { actions: 'holdOffers' } },
              },
              removed: {
                meta: words.removed,
                description:
                  'Mesos has removed the framework. The id of a new one is written down once all executors have had their time: ' +
                  'a daemon that takes over earlier must learn of the removal, too, ' +
                  'or it would believe that the tasks are gone already.',
                initial: 'unsubscribed',
                on: {
                  'session.lost': { target: '.unsubscribed', actions: 'dropOffers' },
                  'service.exposed': { actions: 'closeRoute' },
                  'offers.received': { actions: 'holdOffers' },
                },
                states: {
                  unsubscribed: {
                    on: {
                      'session.subscribed': {
                        target: 'subscribed',
                        actions: assign({ frameworkId: ({ event }) => event.frameworkId }),
                      },
                    },
                  },
                  subscribed: {},
                },
                after: {
                  [limits.executorShutdownMs]: [
                    { guard: stateIn({ serving: { session: { removed: 'subscribed' } } }), target: 'recording' },
                    { target: 'subscribing' },
                  ],
                },
              },
              recordingAgain: {
                meta: words.recording,
                after: { [limits.retryMs]: 'recording' },
                on: { 'offers.received': { actions: 'holdOffers' } },
              },
              subscribed: {
                meta: words.subscribed,
                on: {
                  'offers.received': { actions: 'placeOffers' },
                  'session.subscribed': { target: 'recording', actions: assign({ frameworkId: ({ event }) => event.frameworkId }) },
                },
              },
            },
            on: {
              'session.lost': {
                target: '.subscribing',
                actions: [
                  'dropOffers',
                  {
                    type: 'say',
                    params: ({ event }) => ({
                      sentence: `the Mesos master cannot be reached, so nothing is launched until it answers: ${event.why}`,
                    }),
                  },
                ],
              },
              'session.removed': {
                target: '.removed',
                actions: [
                  'dropOffers',
                  'endWithFramework',
                  {
                    type: 'say',
                    params: ({ event }) => ({
                      sentence:
                        `Mesos has removed the framework and ends all of its tasks, so Jupyter's address is closed ` +
                        `and a new framework subscribes: ${event.why}`,
                    }),
                  },
                ],
              },
            },
          },

          placement: {
            initial: 'enough',
            states: {
              enough: {
                meta: words.enough,
                always: [
                  { guard: 'hasShortage', target: 'tooFewResources' },
                  { guard: and(['hasContainerToLaunch', 'isJupyterAway']), target: 'lettingJupyterMove' },
                  { guard: 'hasContainerToLaunch', target: 'seekingOffers' },
                ],
              },
              lettingJupyterMove: {
                meta: words.jupyterFirst,
                description:
                  'Users wait for Jupyter, and once they have it, all their pages ask for kernels. A container that starts would ' +
                  'take the processor from both. So the replacement waits, but not for long.',
                always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
                after: { [limits.launchWaitMs]: 'seekingOffers' },
              },
              seekingOffers: {
                meta: words.seekingOffers,
                entry: 'askForOffers',
                always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
                after: { [limits.seekAgainMs]: { target: 'seekingOffers', reenter: true } },
              },
              tooFewResources: {
                meta: words.tooFewResources,
                description: 'Mesos may still have the order to make no offers, from a time when no container needed one.',
                entry: 'askForOffers',
                always: { guard: not('hasShortage'), target: 'enough' },
                after: { [limits.seekAgainMs]: { target: 'tooFewResources', reenter: true } },
              },
            },
          },

          agents: {
            initial: 'trusted',
            states: {
              trusted: { meta: words.trusted, always: { guard: 'hasDistrusted', target: 'distrusted' } },
              distrusted: {
                meta: words.distrusted,
                description:
                  'Launches failed on some of them, which are passed over while others have room; what was wrong may be put right.',
                always: { guard: not('hasDistrusted'), target: 'trusted' },
                after: { [limits.distrustMs]: { target: 'trusted', actions: 'trustAgents' } },
              },
            },
          },

          membership: {
            initial: 'forming',
            on: {
              'membership.whole': { target: '.whole', actions: tellLeadership },
              'quorum.lost': '.quorumLost',
            },
            states: {
              forming: { meta: words.forming, always: [beginAnew, rebuild] },
              whole: { meta: words.whole, always: [beginAnew, rebuild], on: { 'membership.changing': 'repairing' } },
              repairing: { meta: words.repairing, always: [beginAnew, rebuild] },
              rebuilding: {
                meta: words.rebuilding,
                description:
                  "By Mesos' own word the majority of the members has ended, and a container that has ended does not come back. " +
                  'The member that knows most goes on alone, with all that it holds; then others are added.',
                always: beginAnew,
                // What was said before it goes on alone comes too late.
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
                          guard: ({ event }) => event.output.kind === 'alone',
                          target: 'rebuilt',
                          actions: { type: 'sayAlone', params: ({ event }) => event.output },
                        },
                        { guard: isVoteless, target: 'askingAgain', actions: endVoteless },
                        {
                          guard: ({ event }) => event.output.kind === 'unconfirmed',
                          target: '#cluster.serving.membership.quorumLost',
                          actions: { type: 'sayUnconfirmed', params: ({ event }) => event.output },
                        },
                        {
                          target: 'askingAgain',
                          actions: {
                            type: 'say',
                            params: ({ event }) => ({
                              sentence: `no member of etcd goes on alone: ${event.output.kind === 'unchanged' ? event.output.why : '?'}`,
                            }),
                          },
                        },
                      ],
                      onError: {
                        target: 'askingAgain',
                        actions: { type: 'say', params: sayNotAloneYet },
                      },
                    },
                    after: {
                      [limits.rebuildMs]: {
                        target: 'askingAgain',
                        actions: { type: 'say', params: { sentence: 'no member of etcd goes on alone in time, so this is tried again' } },
                      },
                    },
                  },
                  askingAgain: {
                    always: { guard: 'mayHaveMajority', target: '#cluster.serving.membership.repairing' },
                    after: { [limits.retryMs]: 'asking' },
                  },
                  rebuilt: {
                    description: 'Its members are listed anew, which shows that it goes on.',
                    always: { guard: 'mayHaveMajority', target: '#cluster.serving.membership.repairing' },
                    after: { [limits.rebuildMs]: 'asking' },
                  },
                },
              },
              quorumLost: {
                meta: words.quorumLost,
                always: beginAnew,
                initial: 'waiting',
                states: {
                  waiting: {
                    after: {
                      [limits.rebuildAgainMs]: [
                        { guard: 'mayAskSurvivor', target: 'asking' },
                        { target: 'waiting', reenter: true },
                      ],
                    },
                  },
                  asking: {
                    description: 'A daemon that has just taken charge knows no list of the members: the member that is left does.',
                    invoke: {
                      id: 'askSurvivor',
                      src: 'rebuildEtcd',
                      input: survivorsOf,
                      onDone: [
                        {
                          guard: ({ event }) => event.output.kind === 'alone',
                          target: '#cluster.serving.membership.rebuilding.rebuilt',
                          actions: { type: 'sayAlone', params: ({ event }) => event.output },
                        },
                        { target: 'waiting', actions: endVoteless },
                      ],
                      onError: {
                        target: 'waiting',
                        actions: { type: 'say', params: sayNotAloneYet },
                      },
                    },
                    after: {
                      [limits.rebuildMs]: {
                        target: 'waiting',
                        actions: { type: 'say', params: { sentence: 'no member of etcd goes on alone in time, so this is tried again' } },
                      },
                    },
                  },
                  recovering: {
                    meta: words.rebuilding,
                    description: 'An operator says that the silent members are dead for good, which Mesos cannot know.',
                    // The survivor may lead before the command returns, and its result must still be reported.
                    on: { 'leader.settled': {} },
                    invoke: {
                      id: 'recoverEtcd',
                      src: 'recoverEtcd',
                      input: ({ context, event }) => ({
                        endpoints: etcdEndpoints(context.reports),
                        taskId: event.type === 'etcd.recover' ? event.taskId : null,
                      }),
                      onDone: [
                        { guard: isVoteless, target: 'waiting', actions: endVoteless },
                        {
                          target: '#cluster.serving.membership.rebuilding.rebuilt',
                          actions: { type: 'sayRecovered', params: ({ event }) => event.output },
                        },
                      ],
                      onError: { target: 'waiting', actions: { type: 'say', params: sayNotRecovered } },
                    },
                    after: {
                      [limits.rebuildMs]: {
                        target: 'waiting',
                        actions: {
                          type: 'say',
                          params: { sentence: 'no member of etcd goes on alone in time: order it again, or choose another member' },
                        },
                      },
                    },
                  },
                },
                // A repeated report must not interrupt the recovery.
                on: { 'leader.settled': 'repairing', 'etcd.recover': '.recovering', 'quorum.lost': {} },
                entry: {
                  type: 'say',
                  params: ({ context }) => ({ sentence: sayQuorumLost(possibleMembers(context.reports)) }),
                },
              },
              beginningAnew: {
                meta: words.beginningAnew,
                description:
                  "By Mesos' own word no member of the etcd cluster lives, so nothing can be lost any more: " +
                  'the address of the dead is closed, then their names are forgotten, then a new etcd cluster is formed.',
                entry: {
                  type: 'say',
                  params: {
                    sentence:
                      "no member of the etcd cluster lives, by Mesos' own word: a new etcd cluster is formed " +
                      'from the newest snapshot, and files in /shared stay as they are',
                  },
                },
                initial: 'closing',
                // These events are about the old etcd cluster, which is no more.
                on: { 'membership.whole': {}, 'quorum.lost': {}, 'service.exposed': '.closing' },
                states: {
                  closing: {
                    entry: 'closeToTheDead',
                    always: { guard: ({ context }) => context.exposed.container === null, target: 'forgetting' },
                  },
                  forgetting: {
                    invoke: {
                      id: 'forgetNames',
                      src: 'forgetNames',
                      input: ({ context }) => ({ names: emptyNames(context.size) }),
                      onDone: { target: '#cluster.serving.membership.forming', actions: ['forgetMembers', 'broadcast'] },
                      onError: {
                        target: 'forgettingAgain',
                        actions: {
                          type: 'say',
                          params: ({ event }) => ({
                            sentence:
                              'the infra etcd did not delete the old names, so this is tried again, ' +
                              `and a new etcd cluster is formed after that: ${reasonOf(event.error)}`,
                          }),
                        },
                      },
                    },
                    after: {
                      [limits.storeMs]: {
                        target: 'forgettingAgain',
                        actions: {
                          type: 'say',
                          params: {
                            sentence:
                              'the infra etcd did not delete the old names in time, so this is tried again, ' +
                              'and a new etcd cluster is formed after that',
                          },
                        },
                      },
                    },
                  },
                  forgettingAgain: { after: { [limits.retryMs]: 'closing' } },
                },
              },
            },
          },

          leadership: {
            initial: 'unknown',
            on: {
              'leader.settled': {
                target: '.settled',
                actions: [
                  'noteLeader',
                  'tellClusterId',
                  ...tellLeadership,
                  {
                    type: 'say',
                    params: ({ event }) => ({ sentence: `${event.leader.taskId} leads etcd in term ${event.leader.raftTerm}` }),
                  },
                ],
              },
            },
            states: {
              // If no majority names a leader for so long, the quorum is lost.
              unknown: {
                meta: words.leaderUnknown,
                after: {
                  [limits.quorumLossMs]: [
                    { guard: 'hasLostQuorum', actions: raise({ type: 'quorum.lost' }) },
                    { target: 'unknown', reenter: true },
                  ],
                },
              },
              electing: {
                meta: words.electing,
                after: {
                  [limits.quorumLossMs]: [
                    { guard: 'hasLostQuorum', actions: raise({ type: 'quorum.lost' }) },
                    { target: 'electing', reenter: true },
                  ],
                },
              },
              settled: { meta: words.settled, on: { 'leader.vanished': { target: 'electing', actions: 'forgetLeader' } } },
            },
          },

          maintenance: {
            meta: words.maintained,
            description:
              'An agent that is drained, or that Mesos wants back for maintenance, is emptied, and so is a slot that is one too many: ' +
              'the leadership goes first, then one container after the other. ' +
              'Containers that share an agent are spread as soon as another one has room.',
            initial: 'watching',
            on: {
              'agent.drain': {
                target: '.recording',
                actions: [
                  assign({ orders: ({ context, event }) => drain(context.orders, event.hostname) }),
                  {
                    type: 'say',
                    params: ({ event }) => ({
                      sentence: `${event.hostname} is drained: its containers move to other agents, one after the other`,
                    }),
                  },
                ],
              },
              'cluster.scale': [
                {
                  // The founders of an etcd cluster are told of each other: a daemon that expects more of them would found another one.
                  guard: 'isForming',
                  actions: [
                    cancel(waitingScale),
                    raise(({ event }) => event, { id: waitingScale, delay: limits.retryMs }),
                    {
                      type: 'say',
                      params: ({ event }) => ({ sentence: `the cluster gets ${event.size} containers as soon as its etcd has formed` }),
                    },
                  ],
                },
                {
                  target: '.recording',
                  actions: [
                    cancel(waitingScale),
                    assign({ orders: ({ context, event }) => ({ ...context.orders, size: event.size }) }),
                    {
                      type: 'say',
                      params: ({ context, event }) => ({ sentence: `the cluster of ${context.size} is to have ${event.size} containers` }),
                    },
                  ],
                },
              ],
              'agent.undrain': {
                target: '.recording',
                actions: [
                  assign({ orders: ({ context, event }) => undrain(context.orders, event.hostname) }),
                  { type: 'say', params: ({ event }) => ({ sentence: `containers may be launched on ${event.hostname} again` }) },
                ],
              },
            },
            states: {
              recording: {
                meta: words.recordingOrders,
                invoke: {
                  id: 'saveOrders',
                  src: 'saveOrders',
                  input: ({ context }) => ({ orders: context.orders }),
                  onDone: [
                    { guard: ({ context }) => wantedSize(context) > context.size, target: '#cluster.loading' },
                    { target: 'watching' },
                  ],
                  onError: {
                    target: 'recordingAgain',
                    actions: {
                      type: 'say',
                      params: ({ event }) => ({
                        sentence: `the infra etcd did not take the order, so it is written again: ${reasonOf(event.error)}`,
                      }),
                    },
                  },
                },
                after: { [limits.storeMs]: 'recordingAgain' },
              },
              recordingAgain: { meta: words.recordingOrders, after: { [limits.retryMs]: 'recording' } },
              watching: {
                always: [
                  { guard: ({ context }) => leavingStep(context).kind === 'handOver', target: 'handingOver' },
                  { guard: ({ context }) => leavingStep(context).kind === 'move', target: 'pausing', actions: 'endLeaving' },
                  { guard: 'isToSpread', target: 'crowded' },
                ],
              },
              crowded: {
                meta: words.crowded,
                description: 'With the agent that two of three containers share, etcd would lose its quorum.',
                always: { guard: not('isToSpread'), target: 'watching' },
                on: { 'containers.spread': 'seekingRoom' },
                after: { [limits.spreadEveryMs]: 'seekingRoom' },
              },
              seekingRoom: {
                meta: words.seekingRoom,
                entry: 'askForOffers',
                always: { guard: not('isToSpread'), target: 'watching' },
                on: { 'offers.received': { guard: 'hasRoomElsewhere', target: 'pausing', actions: 'moveToRoom' } },
                after: { [limits.offersMs]: 'crowded' },
              },
              handingOver: {
                meta: words.handingOver,
                invoke: {
                  id: 'handOver',
                  src: 'handOver',
                  input: ({ context }) => ({
                    leader: {
                      taskId: context.leader?.taskId ?? '',
                      address: reportOfTask(context.reports, context.leader?.taskId ?? '')?.address ?? '',
                    },
                    avoid: leavingContainers(context).map(({ taskId }) => taskId),
                  }),
                  onDone: 'pausing',
                  onError: {
                    target: 'pausing',
                    actions: {
                      type: 'say',
                      params: ({ event }) => ({
                        sentence: `no container that stays leads etcd yet, so this is tried again: ${reasonOf(event.error)}`,
                      }),
                    },
                  },
                },
                after: {
                  [limits.handOverMs]: {
                    target: 'pausing',
                    actions: {
                      type: 'say',
                      params: { sentence: 'no container that stays leads etcd in time, so this is tried again' },
                    },
                  },
                },
              },
              pausing: {
                meta: words.moving,
                description: 'What was done shows in the reports of the containers after a moment.',
                after: { [limits.drainPauseMs]: 'watching' },
              },
            },
          },

          naming: {
            initial: 'current',
            states: {
              current: {
                meta: words.current,
                always: [
                  { guard: 'hasNamesToGive', target: 'current', reenter: true, actions: 'giveNames' },
                  { guard: and(['hasNamesToPublish', 'isJupyterAway']), target: 'lettingJupyterMove' },
                  { guard: 'hasNamesToPublish', target: 'publishing' },
                ],
                // An operator, or a write that was carried out though it seemed to fail, may have changed a table.
                after: {
                  [limits.namesAuditMs]: [
                    { guard: 'hasNamesToAudit', target: 'auditing' },
                    { target: 'current', reenter: true },
                  ],
                },
              },
              auditing: {
                meta: words.current,
                description:
                  'Every container is given the table that it should have; a change goes first. Until one is found wrong, names are right.',
                always: [
                  { guard: 'hasNamesToGive', target: 'current' },
                  { guard: 'hasNamesToPublish', target: 'publishing' },
                ],
                invoke: {
                  id: 'auditNames',
                  src: 'publishNames',
                  input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToAudit(context) }),
                  onDone: {
                    target: 'checking',
                    actions: [
                      { type: 'sayRefused', params: ({ event }) => event.output },
                      'forgetPublished',
                      { type: 'notePublished', params: ({ event }) => event.output },
                    ],
                  },
                  onError: {
                    target: 'publishingAgain',
                    actions: [
                      'forgetPublished',
                      {
                        type: 'say',
                        params: ({ event }) => ({
                          sentence:
                            'the hosts tables of the containers could not be checked, so they are checked again: ' + reasonOf(event.error),
                        }),
                      },
                    ],
                  },
                },
                after: {
                  [limits.publishNamesMs]: {
                    target: 'publishingAgain',
                    actions: [
                      'forgetPublished',
                      {
                        type: 'say',
                        params: { sentence: 'the hosts tables of the containers could not be checked in time, so they are checked again' },
                      },
                    ],
                  },
                },
              },
              lettingJupyterMove: {
                meta: words.publishing,
                description:
                  'Users wait for Jupyter, and writing the tables would take the processor from it. So the tables wait, but not for long.',
                always: [
                  { guard: or(['hasNamesToGive', not('hasNamesToPublish')]), target: 'current' },
                  { guard: not('isJupyterAway'), target: 'publishing' },
                ],
                after: { [limits.namesWaitMs]: 'publishing' },
              },
              publishing: {
                meta: words.publishing,
                invoke: {
                  id: 'publishNames',
                  src: 'publishNames',
                  input: ({ context }) => ({ names: context.names, table: tableOf(context), nodes: nodesToPublish(context) }),
                  onDone: {
                    target: 'checking',
                    actions: [
                      { type: 'sayRefused', params: ({ event }) => event.output },
                      { type: 'notePublished', params: ({ event }) => event.output },
                    ],
                  },
                  onError: {
                    target: 'publishingAgain',
                    actions: {
                      type: 'say',
                      params: ({ event }) => ({
                        sentence: `the hosts tables could not be written, so this is tried again: ${reasonOf(event.error)}`,
                      }),
                    },
                  },
                },
                after: {
                  [limits.publishNamesMs]: {
                    target: 'publishingAgain',
                    actions: { type: 'say', params: { sentence: 'the hosts tables could not be written in time, so this is tried again' } },
                  },
                },
              },
              checking: {
                description: 'Containers that could not be reached are tried again after a pause; newer names go out at once.',
                always: [
                  { guard: 'hasNamesToGive', target: 'current' },
                  { guard: 'hasNamesToPublish', target: 'publishingAgain' },
                  { target: 'current' },
                ],
              },
              publishingAgain: { meta: words.publishing, after: { [limits.retryMs]: 'current' } },
            },
          },

          service: {
            initial: 'withdrawn',
            on: {
              'service.exposed': { target: '.exposed', actions: ['noteExposure', ...tellLeadership] },
              'service.withdrawn': { target: '.withdrawn', actions: ['noteExposure', ...tellLeadership] },
            },
            states: {
              withdrawn: { meta: words.withdrawn },
              exposed: {
                meta: words.exposed,
                on: {
                  'service.silent': {
                    target: 'silent',
                    actions: {
                      type: 'say',
                      params: ({ event }) => ({
                        sentence: `Jupyter on ${event.taskId} does not answer; if that lasts, it is started again`,
                      }),
                    },
                  },
                },
              },
              silent: { meta: words.silent },
            },
          },

          storage: {
            initial: 'unknown',
            on: {
              'storage.changed': [
                { guard: ({ event }) => event.available, target: '.available', actions: tellLeadership },
                {
                  target: '.unavailable',
                  actions: {
                    type: 'say',
                    params: ({ event }) => ({
                      sentence: `the shared storage cannot be used, so notebooks are neither read nor saved: ${event.why}`,
                    }),
                  },
                },
              ],
            },
            states: {
              unknown: { meta: words.storageUnknown },
              available: { meta: words.storageAvailable, on: { 'storage.changed': { guard: ({ event }) => event.available } } },
              // Said once: each container that is asked has other words for it.
              unavailable: { meta: words.storageUnavailable, on: { 'storage.changed': { guard: ({ event }) => !event.available } } },
            },
          },
        },
      },

      paused: {
        description: 'An operator works on the cluster by hand. What runs goes on, and whatever is missing stays so.',
        invoke: [
          { id: 'watchChargePaused', src: 'watchCharge', input: {}, onError: partFailed('watching the lease') },
          { id: 'certificates', src: 'certificates', onError: partFailed('the renewal of certificates') },
        ],
        on: {
          'cluster.tearDown': 'tearingDown',
          'daemon.deposed': {
            target: 'deposed',
            actions: {
              type: 'say',
              params: ({ event }) => ({ sentence: `this daemon has lost its lease in the infra etcd, so it ends: ${event.why}` }),
            },
          },
        },
        initial: 'recording',
        states: {
          recording: {
            meta: words.pausing,
            invoke: {
              id: 'savePause',
              src: 'saveOrders',
              input: ({ context }) => ({ orders: { ...context.orders, isPaused: true } }),
              onDone: 'holding',
              onError: {
                target: 'recordingAgain',
                actions: {
                  type: 'say',
                  params: ({ event }) => ({
                    sentence:
                      'the infra etcd did not take the pause, which holds as long as this daemon lives, so this is tried again: ' +
                      reasonOf(event.error),
                  }),
                },
              },
            },
            on: { 'cluster.resume': 'resuming' },
            after: { [limits.storeMs]: 'recordingAgain' },
          },
          recordingAgain: { meta: words.pausing, on: { 'cluster.resume': 'resuming' }, after: { [limits.retryMs]: 'recording' } },
          holding: { meta: words.paused, on: { 'cluster.resume': 'resuming' } },
          resuming: {
            meta: words.resuming,
            invoke: {
              id: 'saveResumption',
              src: 'saveOrders',
              input: ({ context }) => ({ orders: { ...context.orders, isPaused: false } }),
              onDone: {
                target: '#cluster.loading',
                actions: { type: 'say', params: { sentence: 'resumed by an operator: what changed meanwhile is looked at first' } },
              },
              onError: {
                target: 'resumingAgain',
                actions: {
                  type: 'say',
                  params: ({ event }) => ({
                    sentence: `the infra etcd did not take note that the pause is over, so this is tried again: ${reasonOf(event.error)}`,
                  }),
                },
              },
            },
            after: { [limits.storeMs]: 'resumingAgain' },
          },
          resumingAgain: { meta: words.resuming, after: { [limits.retryMs]: 'resuming' } },
        },
      },

      tearingDown: {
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
              onError: {
                target: 'askingAgain',
                actions: {
                  type: 'say',
                  params: ({ event }) => ({
                    sentence: `Mesos has not ended the framework yet, so it is asked again: ${reasonOf(event.error)}`,
                  }),
                },
              },
            },
          },
          askingAgain: { after: { [limits.retryMs]: 'asking' } },
        },
        after: {
          [limits.cleanUpMs]: {
            target: 'notTornDown',
            actions: { type: 'say', params: { sentence: 'Mesos did not end the framework in time, so this daemon ends without that' } },
          },
        },
      },

      refused: {
        type: 'final',
        description: 'A cluster of another size would take the members that there are for strangers.',
      },
      tornDown: { type: 'final' },
      notTornDown: { type: 'final' },
      deposed: { type: 'final' },
    },
  });

/** By Mesos' own word. */
function hasDeadMajority({ listed, reports, size }: ClusterContext): boolean {
  const mayLive = possibleMembers(reports).map(({ taskId }) => taskId);
  return Object.keys(reports).length === size && isMajorityDead(listed, mayLive);
}

/** Where the majority of etcd's members has died: which answer, and which may live though they do not. */
function survivorsOf({ context }: { context: ClusterContext }): Survivors {
  return {
    endpoints: etcdEndpoints(context.reports),
    mayLive: possibleMembers(context.reports).map(({ taskId }) => taskId),
    policy: context.onQuorumLoss,
  };
}

function sayNotAloneYet({ event }: { event: { error: unknown } }): { sentence: string } {
  return { sentence: `no member of etcd could go on alone yet, so this is tried again: ${reasonOf(event.error)}` };
}

function sayNotRecovered({ event }: { event: { error: unknown } }): { sentence: string } {
  return { sentence: `no member of etcd went on alone: ${reasonOf(event.error)}` };
}

/** Which members may still live, and what ends the waiting. */
function sayQuorumLost(possible: readonly ContainerReport[]): string {
  const members = possible.map(({ taskId, phase, hostname }) => `${taskId} on ${hostname ?? 'an agent'} (${phase})`).join(', ');
  return (
    'the quorum of etcd is lost: no majority of its members answers, so no member is added or removed until one does. ' +
    'As long as Mesos does not say that all of them have ended, no new etcd cluster is formed; ' +
    `these may still live: ${members === '' ? 'none that is known' : members}. ` +
    'Where they are dead for good, `./regent recover` goes on with a member that answers'
  );
}
