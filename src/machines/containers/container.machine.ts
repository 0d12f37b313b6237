/**
 * One slot, across all of its replacements. It takes an offer, stores the launch, starts the task, provisions it over SSH and joins etcd.
 * The container then follows or leads until it is lost and replaced. The actor lives as long as the cluster, so a replacement is a new task
 * but needs no new actor id.
 */
import { and, assign, not, sendTo } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { initialContext, intentOf, nodeOf, relaunchBackoffMs, type ContainerContext } from './container.context.ts';
import { container } from './container.setup.ts';
import { retryState } from '../shared/delays.ts';
import { limits } from '../shared/limits.ts';
import { required, withEvent } from '../shared/params.ts';
import { reportTaskError, reportTaskTimeout } from '../shared/report.ts';
import { reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting } from '../shared/labels.ts';

const offeredLabel = waiting('the infra etcd to store the launch', advice.infraEtcd);
const provisioningLabel = waiting('an SSH connection', advice.network);
const hostKeyLabel = waiting('the infra etcd to store the host key', advice.infraEtcd);
const saveStartLabel = waiting('the infra etcd to store the start of its member', advice.infraEtcd);
const startingEtcdLabel = waiting('the supervisor in the container to start etcd', advice.container);
const fencingLabel = waiting('any serving lease that it holds to expire', advice.retries, {
  name: 'unreachable, removed from etcd',
  tone: 'bad',
});
const replacingLabel = waiting('the infra etcd to delete its record', advice.infraEtcd, { name: 'lost, being replaced', tone: 'bad' });

/** The container is then handled like one on a lost host. */
const abandonUnconfirmed = {
  target: '#container.abandoned',
  actions: {
    type: 'report',
    params: ({ context }: { context: ContainerContext }) =>
      createEvent('container.abandoned', { taskId: context.taskId, reason: 'Mesos has not confirmed the kill' }),
  },
} as const;

const launchTimedOut = {
  target: '#evicting',
  actions: { type: 'noteReason', params: { why: `Mesos did not start it within ${limits.launchMs / 1_000} s` } },
} as const;

export const containerMachine = container.createMachine({
  id: 'container',
  context: ({ input }) => initialContext(input),
  initial: 'deciding',
  on: {
    // A container that was unreachable at takeover is provisioned when it returns. If it is routed by then, that must not stop its Jupyter.
    'jupyter.exposed': { actions: assign({ keepsJupyter: true }) },
    'load.changed': { actions: assign({ isOverloaded: ({ event }) => event.isOverloaded }) },
  },
  states: {
    deciding: { always: [{ guard: 'isAdopted', target: 'adopting' }, { target: 'awaitingOffer' }] },

    awaitingOffer: {
      meta: waiting('a Mesos offer with enough resources', 'Check on the Mesos master that agents are registered and have capacity.', {
        tone: 'idle',
      }),
      entry: { type: 'notifyPhase', params: { phase: 'wanted' } },
      on: {
        'offer.assigned': {
          target: 'offered',
          actions: assign(({ event }) => ({
            offer: event.offer,
            spec: event.spec,
            agentId: event.offer.agentId,
            hostname: event.offer.hostname,
          })),
        },
      },
    },

    offered: {
      meta: offeredLabel,
      description: 'The intent is stored before the launch, so that a restart launches at most once.',
      entry: { type: 'notifyPhase', params: { phase: 'launching' } },
      invoke: {
        id: 'recordIntent',
        src: 'recordIntent',
        input: ({ context }) => ({ intent: intentOf(context) }),
        onDone: 'launching',
        onError: {
          target: 'retryingOffer',
          actions: [reportTaskError('container.record_failed'), 'returnOffer', assign({ offer: null, agentId: null, hostname: null })],
        },
      },
      after: {
        storeMs: {
          target: 'retryingOffer',
          actions: [reportTaskTimeout('container.record_failed'), 'returnOffer', assign({ offer: null, agentId: null, hostname: null })],
        },
      },
      on: {
        'offer.void': {
          guard: withEvent('isOfferVoid'),
          target: 'retryingOffer',
          actions: assign({ offer: null, agentId: null, hostname: null }),
        },
      },
    },
    retryingOffer: {
      ...retryState('awaitingOffer', offeredLabel),
      description: 'Limits the retry rate if the store fails immediately.',
      entry: { type: 'notifyPhase', params: { phase: 'launching' } },
    },

    launching: {
      meta: waiting('Mesos to start the task', advice.agent),
      entry: {
        type: 'report',
        params: ({ context }) =>
          createEvent('container.launching', {
            taskId: context.taskId,
            agent: required(context.hostname, 'a hostname'),
            replaces: context.replaces,
          }),
      },
      initial: 'accepting',
      states: {
        accepting: {
          invoke: {
            id: 'launch',
            src: 'launch',
            input: ({ context }) => ({ intent: intentOf(context), offer: required(context.offer, 'an offer') }),
            onDone: 'awaitingTask',
            onError: { target: 'unconfirmed', actions: reportTaskError('container.launch_uncertain') },
          },
        },
        // Ignore TASK_UNKNOWN here: it may answer a reconciliation from before the ACCEPT. The launch deadline catches a task that is
        // really lost.
        awaitingTask: {},
        overdue: {
          description: 'The deadline has passed on an overloaded host, where another launch would be just as slow.',
          entry: 'reconcileTask',
          always: { guard: not('isOverloaded'), ...launchTimedOut },
        },
        unconfirmed: {
          meta: waiting('Mesos to confirm the launch', advice.master, { name: 'launch unconfirmed' }),
          description: "A failed ACCEPT may still have arrived. Only the task's status settles it.",
          entry: 'reconcileTask',
          on: {
            'task.changed': [
              { guard: withEvent('isRunning'), target: '#container.alive', actions: withEvent('noteRunning') },
              {
                guard: withEvent('isTerminalUnreachableOrUnknown'),
                target: '#container.lost',
                actions: [withEvent('noteTaskReason'), 'forgetUntriedSpec'],
              },
            ],
          },
          after: { adoptMs: { target: 'unconfirmed', reenter: true } },
        },
      },
      on: {
        'task.changed': [
          { guard: withEvent('isRunning'), target: 'alive', actions: withEvent('noteRunning') },
          { guard: withEvent('isTerminalOrUnreachable'), target: 'lost', actions: withEvent('noteTaskReason') },
        ],
        'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') },
        condemn: { target: '#evicting', actions: withEvent('noteReason') },
      },
      after: { launchMs: [{ guard: 'isOverloaded', target: '.overdue' }, launchTimedOut] },
    },

    adopting: {
      tags: 'adopting',
      meta: waiting("Mesos to report the task's state", advice.master),
      description: 'Found in the store after a restart, until Mesos or its own etcd member shows that it runs.',
      entry: { type: 'notifyPhase', params: { phase: 'launching' } },
      on: {
        'member.responding': {
          guard: 'hasJoinedBefore',
          target: 'alive',
          actions: { type: 'report', params: ({ context }) => createEvent('container.adopted', { taskId: context.taskId }) },
        },
        'task.changed': [
          {
            guard: withEvent('isRunning'),
            target: 'alive',
            actions: [
              withEvent('noteRunning'),
              { type: 'report', params: ({ context }) => createEvent('container.adopted', { taskId: context.taskId }) },
            ],
          },
          { guard: withEvent('isMemberUnreachable'), target: 'unreachable', actions: withEvent('noteTaskReason') },
          {
            guard: withEvent('isTerminalUnreachableOrUnknown'),
            target: 'lost',
            actions: [withEvent('noteTaskReason'), 'forgetUntriedSpec'],
          },
        ],
        'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') },
        condemn: { target: '#evicting', actions: withEvent('noteReason') },
      },
      after: {
        // The reconciliation request or its response was lost. That says nothing about the task, so ask again.
        adoptMs: { target: 'adopting', reenter: true, actions: 'reconcileTask' },
      },
    },

    alive: {
      // Reset the failures from before the agent became unreachable.
      entry: [assign({ attempts: 0, why: '' }), { type: 'noteCpuWait', params: { waitMsPerS: null } }],
      initial: 'provisioning',
      exit: assign({ kernels: null }),
      invoke: {
        id: 'nodeWatch',
        src: 'nodeWatch',
        input: ({ context }) => ({ node: nodeOf(context) }),
        onError: {
          actions: reportTaskError('container.unmonitored'),
        },
      },
      on: {
        'task.changed': [
          { guard: withEvent('isMemberUnreachable'), target: 'unreachable', actions: withEvent('noteTaskReason') },
          { guard: withEvent('isTerminalUnreachableOrUnknown'), target: 'lost', actions: withEvent('noteTaskReason') },
        ],
        'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') },
        condemn: { target: '#evicting', actions: withEvent('noteReason') },
        'node.silent': { actions: withEvent('reportUnresponsive') },
        'service.died': [
          { guard: withEvent('isRequestedExit') },
          { actions: { type: 'reportDeath', params: ({ event }) => ({ service: event.service }) } },
        ],
        'cpu.short': [
          {
            guard: withEvent('isNewlyStarved'),
            actions: [
              withEvent('noteCpuWait'),
              {
                type: 'report',
                params: ({ context, event }) =>
                  createEvent('container.starved', { taskId: context.taskId, waitMsPerS: event.waitMsPerS ?? 0 }),
              },
            ],
          },
          { actions: withEvent('noteCpuWait') },
        ],
        'kernels.listed': { actions: assign({ kernels: ({ event }) => event.kernels }) },
        'kernel.ended': {
          actions: {
            type: 'report',
            params: ({ context, event }) =>
              createEvent('kernel.killed', { taskId: context.taskId, notebook: event.notebook, outOfMemory: event.outOfMemory }),
          },
        },
      },
      states: {
        provisioning: {
          meta: provisioningLabel,
          id: 'provisioning',
          entry: ['countAttempt', { type: 'notifyPhase', params: { phase: 'provisioning' } }],
          invoke: {
            id: 'provision',
            src: 'provision',
            input: ({ context }) => ({
              node: nodeOf(context),
              expectedFingerprint: context.hostKeyFingerprint,
              keepsJupyter: context.keepsJupyter,
            }),
            onDone: {
              target: 'savingHostKey',
              // Provisioning has stopped any stray Jupyter. This daemon starts all later ones, so provisioning again must not stop them.
              actions: assign({ hostKeyFingerprint: ({ event }) => event.output.hostKeyFingerprint, keepsJupyter: true, why: '' }),
            },
            onError: {
              target: 'retryingProvision',
              actions: [assign({ why: ({ event }) => reasonOf(event.error) }), reportTaskError('container.provision_failed')],
            },
          },
          after: {
            provisionMs: {
              target: 'retryingProvision',
              actions: [assign({ why: 'SSH setup timed out' }), reportTaskTimeout('container.provision_failed')],
            },
          },
        },
        retryingProvision: {
          entry: 'discountOverloadedAttempt',
          ...retryState([{ guard: 'canRetry', target: 'provisioning' }, { target: '#evicting' }], provisioningLabel),
        },
        savingHostKey: {
          meta: hostKeyLabel,
          description: 'Address and host key are stored before the container joins etcd.',
          invoke: {
            id: 'recordPinned',
            src: 'recordIntent',
            input: ({ context }) => ({ intent: intentOf(context) }),
            onDone: 'joiningEtcd',
            onError: { target: 'retryingSave', actions: reportTaskError('container.record_failed') },
          },
          after: { storeMs: { target: 'retryingSave', actions: reportTaskTimeout('container.record_failed') } },
        },
        retryingSave: {
          ...retryState('savingHostKey', hostKeyLabel),
          description: 'Store failures are retried indefinitely and do not count against the container.',
        },

        joiningEtcd: {
          initial: 'deciding',
          entry: [assign({ attempts: 0 }), { type: 'notifyPhase', params: { phase: 'joining' } }],
          on: { 'member.joined': 'member' },
          states: {
            deciding: { always: [{ guard: 'hasJoinedBefore', target: 'catchingUp' }, { target: 'awaitingTurn' }] },
            awaitingTurn: {
              meta: waiting('its turn to join etcd: one member is added at a time', 'Check what the etcd membership waits for.', {
                name: 'joining etcd',
              }),
              on: { 'etcd.start': { target: 'savingStart', actions: withEvent('noteStart') } },
            },
            savingStart: {
              meta: saveStartLabel,
              // Report `etcdStarted` before starting etcd, because a member may be running here from now on.
              entry: [assign({ etcdStarted: true }), { type: 'notifyPhase', params: { phase: 'joining' } }],
              invoke: {
                id: 'recordStart',
                src: 'recordIntent',
                input: ({ context }) => ({ intent: intentOf(context) }),
                onDone: 'startingEtcd',
                onError: { target: 'retryingSave', actions: reportTaskError('container.record_failed') },
              },
              after: { storeMs: { target: 'retryingSave', actions: reportTaskTimeout('container.record_failed') } },
              on: { 'etcd.start': { actions: withEvent('noteStart') } },
            },
            retryingSave: {
              ...retryState('savingStart', saveStartLabel),
              description: 'Keeps the start command, which an initial member receives only once.',
              on: { 'etcd.start': { actions: withEvent('noteStart') } },
            },
            startingEtcd: {
              meta: startingEtcdLabel,
              entry: 'countAttempt',
              invoke: {
                id: 'startEtcd',
                src: 'startEtcd',
                input: ({ context }) => ({
                  node: nodeOf(context),
                  initialCluster: required(context.initialCluster, 'the initial cluster'),
                  initialClusterState: context.initialClusterState,
                  ...(context.spec && { memMillis: context.spec.memMillis, cpusMillis: context.spec.cpusMillis }),
                }),
                onDone: {
                  target: 'catchingUp',
                  actions: [assign({ attempts: 0, why: '' }), { type: 'notifyPhase', params: { phase: 'joining' } }],
                },
                onError: {
                  target: 'retryingStart',
                  actions: [assign({ why: ({ event }) => reasonOf(event.error) }), reportTaskError('member.start_failed')],
                },
              },
              after: {
                startEtcdMs: {
                  target: 'retryingStart',
                  actions: [assign({ why: 'etcd did not start in time' }), reportTaskTimeout('member.start_failed')],
                },
              },
            },
            retryingStart: {
              entry: 'discountOverloadedAttempt',
              ...retryState([{ guard: 'canRetry', target: 'startingEtcd' }, { target: '#evicting' }], startingEtcdLabel),
            },
            catchingUp: {
              meta: waiting('its etcd member to join the cluster as a voter', advice.etcd),
              // A new daemon may repeat the start command. Starting etcd is idempotent.
              on: { 'etcd.start': { target: 'startingEtcd', actions: withEvent('noteStart') } },
              after: {
                joinMs: [
                  { guard: 'isOverloaded', target: 'catchingUp', reenter: true },
                  {
                    target: '#evicting',
                    actions: assign({ why: `its etcd member did not become a voter within ${limits.joinMs / 1_000} s` }),
                  },
                ],
              },
            },
          },
        },

        member: {
          tags: 'member',
          entry: [assign({ failures: 0 }), { type: 'notifyPhase', params: { phase: 'member' } }],
          initial: 'follower',
          states: {
            follower: {
              id: 'follower',
              meta: stable(),
              entry: sendTo('nodeWatch', { type: 'jupyter.forbidden' }),
              exit: sendTo('nodeWatch', { type: 'jupyter.allowed' }),
              on: { 'leader.gained': 'leader', 'jupyter.exposed': 'leader.hostingJupyter' },
            },
            leader: {
              initial: 'promoting',
              on: { 'leader.lost': '.demoting' },
              states: {
                promoting: {
                  meta: waiting('the route to its Jupyter to open', 'Check what the Jupyter route waits for.', { name: 'leading' }),
                  on: { 'jupyter.exposed': 'hostingJupyter', 'leader.lost': '#follower' },
                },
                hostingJupyter: { meta: stable({ name: 'leader, hosting Jupyter' }), on: { 'jupyter.withdrawn': 'promoting' } },
                demoting: {
                  meta: waiting('the gateways to close their connections to its Jupyter', 'Check what the Jupyter route waits for.'),
                  on: { 'jupyter.withdrawn': '#follower', 'leader.gained': 'hostingJupyter' },
                },
              },
            },
          },
        },
      },
    },

    evicting: {
      id: 'evicting',
      entry: [
        assign({ attempts: 0 }),
        {
          type: 'report',
          params: ({ context }) => createEvent('container.evicting', { taskId: context.taskId, cause: context.cause, reason: context.why }),
        },
      ],
      initial: 'awaitingQuorum',
      on: { 'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') } },
      states: {
        awaitingQuorum: {
          meta: waiting('etcd to have a quorum without it before it is killed', advice.etcd, { name: 'eviction pending', tone: 'bad' }),
          description: 'A member is killed or abandoned only while the others form a quorum.',
          entry: { type: 'notifyPhase', params: { phase: 'condemned' } },
          always: [
            { guard: and(['hasNoMember', 'isKillOverdue']), ...abandonUnconfirmed },
            { guard: 'hasNoMember', target: 'killing' },
          ],
          on: {
            'kill.granted': [{ guard: 'isKillOverdue', ...abandonUnconfirmed }, { target: 'killing' }],
            'task.changed': { guard: withEvent('isTerminal'), target: '#container.lost' },
          },
          // Mesos sends no update for a task that exited while it was unreachable, or after its framework was removed.
          after: { reconcileTaskMs: { target: 'awaitingQuorum', reenter: true, actions: 'reconcileTask' } },
        },
        killing: {
          meta: waiting('Mesos to confirm the kill', advice.agent, { tone: 'bad' }),
          invoke: {
            id: 'killTask',
            src: 'killTask',
            input: ({ context }) => ({ taskId: context.taskId, agentId: context.agentId }),
            // Only a KILL that the master accepted counts. Without a master, no replacement could be launched.
            onDone: { actions: 'countAttempt' },
            onError: {
              actions: reportTaskError('container.kill_failed'),
            },
          },
          on: {
            'task.changed': [
              {
                guard: withEvent('isMemberUnreachable'),
                target: '#container.abandoned',
                actions: {
                  type: 'report',
                  params: ({ context, event }) => createEvent('container.abandoned', { taskId: context.taskId, reason: event.news.why }),
                },
              },
              { guard: withEvent('isTerminalUnreachableOrUnknown'), target: '#container.lost' },
            ],
            'kill.unconfirmed': abandonUnconfirmed,
          },
          // Other members may have died meanwhile, so the cluster must authorize each KILL again.
          after: { killMs: 'awaitingQuorum' },
        },
      },
    },

    abandoned: {
      meta: waiting(
        'etcd to remove its member, or Mesos to confirm the kill',
        'Restore the agent. If it is permanently gone, Regent replaces the container.',
        { name: 'evicted, unreachable', tone: 'bad' },
      ),
      description: 'Evicted but unreachable, so its etcd may still run. The slot stays occupied until etcd removes the member.',
      entry: { type: 'notifyPhase', params: { phase: 'abandoned' } },
      on: {
        'task.changed': [
          { guard: withEvent('isRunning'), target: 'evicting' },
          { guard: withEvent('isTerminal'), target: 'lost', actions: withEvent('noteTaskReason') },
        ],
        'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') },
      },
      initial: 'awaitingMemberRemoval',
      states: {
        awaitingMemberRemoval: {
          on: { 'member.removed': 'fencing' },
          after: { reconcileTaskMs: { target: 'awaitingMemberRemoval', reenter: true, actions: 'reconcileTask' } },
        },
        fencing: {
          meta: fencingLabel,
          description: 'A removed member cannot renew the serving lease, but its Jupyter may serve until that expires.',
          // Mesos reports the tasks of a dead agent as running until it notices the loss.
          on: { 'task.changed': { guard: withEvent('isRunning') } },
          after: { leaseExpiryMs: 'fenced' },
        },
        fenced: { type: 'final' },
      },
      onDone: 'lost',
    },

    stoppingWithFramework: {
      meta: waiting('its executor to stop the task', advice.retries, { tone: 'bad' }),
      description:
        'Mesos removed the framework. A running task is reported as unknown until its executor shuts down, so updates are ignored.',
      entry: { type: 'notifyPhase', params: { phase: 'ending' } },
      after: { executorShutdownMs: { target: 'unreachable', actions: 'reconcileTask' } },
    },

    unreachable: {
      meta: waiting(
        'Mesos to reach its agent again, or etcd to remove its member',
        'Restore the agent. If it is permanently gone, Regent replaces the container.',
        { tone: 'bad' },
      ),
      description: 'Its state is unknown to Mesos. It stays a member while its etcd responds; otherwise etcd removes it first.',
      entry: [
        // Jupyter may be started here from now on, and a later provisioning must not stop it.
        assign({ keepsJupyter: true }),
        { type: 'notifyPhase', params: { phase: 'outOfReach' } },
        { type: 'report', params: ({ context }) => createEvent('container.unreachable', { taskId: context.taskId, reason: context.why }) },
      ],
      on: {
        'task.changed': [
          {
            guard: withEvent('isRunning'),
            target: 'alive',
            actions: [
              withEvent('noteRunning'),
              { type: 'report', params: ({ context }) => createEvent('container.reachable', { taskId: context.taskId }) },
            ],
          },
          { guard: withEvent('isMemberUnreachable') },
          { guard: withEvent('isTerminalUnreachableOrUnknown'), target: 'lost', actions: withEvent('noteTaskReason') },
        ],
        'framework.removed': { target: 'stoppingWithFramework', actions: withEvent('noteReason') },
        condemn: { target: '#evicting', actions: withEvent('noteReason') },
      },
      initial: 'awaitingMemberRemoval',
      states: {
        awaitingMemberRemoval: {
          on: { 'member.removed': 'fencing' },
          // Mesos does not repeat a status update, and the last one to arrive may be stale, so the task is reconciled.
          after: { reconcileTaskMs: { target: 'awaitingMemberRemoval', reenter: true, actions: 'reconcileTask' } },
        },
        fencing: {
          meta: fencingLabel,
          description: 'Waits out its serving lease. Without a member it is evicted even if its agent returns.',
          on: { 'task.changed': { guard: withEvent('isRunning') }, condemn: {} },
          after: { leaseExpiryMs: 'fenced' },
        },
        fenced: { type: 'final' },
      },
      onDone: { target: '#evicting', actions: assign({ etcdStarted: false }) },
    },

    lost: {
      entry: [
        { type: 'notifyPhase', params: { phase: 'lost' } },
        {
          type: 'report',
          params: ({ context }) => createEvent('container.lost', { taskId: context.taskId, cause: context.cause, reason: context.why }),
        },
      ],
      always: 'replacing',
    },

    replacing: {
      meta: replacingLabel,
      description: 'Cleans up the SSH connection, endpoint and intent, then requests an offer.',
      invoke: {
        id: 'cleanUp',
        src: 'cleanUp',
        input: ({ context }) => ({
          taskId: context.taskId,
          node: context.address === null ? null : nodeOf(context),
          containerId: context.containerId,
        }),
        onDone: [
          { guard: 'hasFailedBefore', target: 'backingOff' },
          { target: 'awaitingOffer', actions: 'startNextIncarnation' },
        ],
        onError: { target: 'retryingCleanup', actions: reportTaskError('container.cleanup_failed') },
      },
      after: { cleanUpMs: { target: 'retryingCleanup', actions: reportTaskTimeout('container.cleanup_failed') } },
    },
    retryingCleanup: retryState('replacing', replacingLabel),
    backingOff: {
      meta: waiting('the backoff after repeated launch failures', 'Check its agent with `./regent logs`.', { tone: 'bad' }),
      description: 'Backs off after repeated launch failures.',
      entry: {
        type: 'report',
        params: ({ context }) =>
          createEvent('container.launch_failed', {
            taskId: context.taskId,
            reason: context.why,
            retrySeconds: relaunchBackoffMs(context) / 1_000,
          }),
      },
      after: { relaunchBackoff: { target: 'awaitingOffer', actions: 'startNextIncarnation' } },
    },
  },
});
