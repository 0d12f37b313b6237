/** Planned changes: draining, scaling, rebalancing, switchovers and the steps of a rollout. */
import { and, assertEvent, assign, cancel, not, raise } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import { drain, drainKey, undrain, withKernelWait } from '../../domain/changes/operator-commands.ts';
import { retryState } from '../shared/delays.ts';
import { required, withEvent } from '../shared/params.ts';
import { reportError, reportTimeout, reportWriteError } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { chart, exitOnFailure } from './chart.ts';
import { memberNode } from './context.ts';
import { kernelWaitMs, leavingStep, ineligibleLeaders, rebalanceCandidates, startsWindow } from './maintenance.actions.ts';
import { nonCandidates } from './switchover.ts';

const saveLabel = waiting('the infra etcd to store the command', advice.infraEtcd);

/** The timer id of a scale command that is deferred until the cluster has formed. A later command replaces it. */
const waitingScale = 'waitingScale';

/** Only idle states accept an operator's switchover, so that it interrupts neither a write nor a removal. */
const onSwitchover = { 'leader.switchover': { guard: withEvent('canSwitchOver'), target: 'switchingOver' } } as const;

export const maintenance = chart.createStateConfig({
  meta: stable({ name: 'no container to move' }),
  description:
    'Drains agents and removes surplus slots: the leadership moves first, then one container at a time. Containers that share an agent ' +
    'are rebalanced when another agent has capacity.',
  initial: 'idle',
  on: {
    'agents.leaving': { actions: withEvent('noteInverseOffers') },
    'agent.staying': { actions: withEvent('dropInverseOffer') },
    'rollout.start': { actions: withEvent('forwardRolloutCommand') },
    'rollout.abort': { actions: withEvent('forwardRolloutCommand') },
    'rollout.saved': { actions: [withEvent('noteRollout'), 'updateRollout'] },
    'rollout.retiring': { actions: withEvent('noteRetiring') },
    'agent.drain': {
      target: '.savingCommand',
      actions: [
        assign({
          commands: ({ context, event }) =>
            withKernelWait(drain(context.commands, event.hostname), drainKey(event.hostname), event.kernelWaitMs),
        }),
        { type: 'report', params: ({ event }) => createEvent('agent.draining', { agent: event.hostname }) },
      ],
    },
    'cluster.scale': [
      {
        // Defer scaling during the bootstrap. The initial members are fixed, and a daemon that expects more would bootstrap a second
        // cluster.
        guard: 'isForming',
        actions: [
          cancel(waitingScale),
          raise(({ event }) => event, { id: waitingScale, delay: 'retryMs' }),
          { type: 'report', params: ({ event }) => createEvent('cluster.scaling_deferred', { to: event.size }) },
        ],
      },
      {
        target: '.savingCommand',
        actions: [
          cancel(waitingScale),
          assign({
            commands: ({ context, event }) => withKernelWait({ ...context.commands, size: event.size }, 'scale_down', event.kernelWaitMs),
          }),
          { type: 'report', params: ({ context, event }) => createEvent('cluster.scaling', { from: context.size, to: event.size }) },
        ],
      },
    ],
    'daemon.logLevel': {
      target: '.savingCommand',
      actions: assign({ commands: ({ context, event }) => ({ ...context.commands, logLevel: event.level }) }),
    },
    'daemon.egress': {
      target: '.savingCommand',
      actions: assign({ commands: ({ context, event }) => ({ ...context.commands, egress: event.egress }) }),
    },
    'kernels.place': {
      target: '.savingCommand',
      actions: assign({ commands: ({ context, event }) => ({ ...context.commands, kernels: event.placement }) }),
    },
    'rollout.wait': {
      target: '.savingCommand',
      actions: assign({ commands: ({ context, event }) => withKernelWait(context.commands, 'rollout', event.kernelWaitMs) }),
    },
    'agent.undrain': {
      target: '.savingCommand',
      actions: [
        assign({ commands: ({ context, event }) => undrain(context.commands, event.hostname) }),
        { type: 'report', params: ({ event }) => createEvent('agent.undrained', { agent: event.hostname }) },
      ],
    },
  },
  states: {
    savingCommand: {
      tags: 'savingCommand',
      meta: saveLabel,
      invoke: {
        id: 'saveCommands',
        src: 'saveCommands',
        input: ({ context }) => ({ commands: context.commands }),
        onDone: 'idle',
        onError: { target: 'retryingSave', actions: reportWriteError('command') },
      },
      after: { storeMs: 'retryingSave' },
    },
    retryingSave: { ...retryState('savingCommand', saveLabel), tags: 'savingCommand' },
    idle: {
      always: [
        // A scale-up restarts every child actor, so it waits for the end of a bootstrap or a recovery.
        { guard: 'canGrow', target: '#cluster.loading' },
        {
          guard: ({ context }) => leavingStep(context).kind === 'transferLeadership',
          target: 'transferringLeadership',
          actions: 'reportTransfer',
        },
        { guard: ({ context }) => leavingStep(context).kind === 'move', target: 'evacuatingKernels', actions: 'planRemoval' },
        { guard: 'shouldRebalance', target: 'unbalanced' },
      ],
      on: onSwitchover,
    },
    unbalanced: {
      id: 'unbalanced',
      tags: 'unbalanced',
      meta: stable({ name: 'containers share an agent', tone: 'idle' }),
      description: 'Losing an agent with two of three containers would cost etcd its quorum.',
      always: { guard: not('shouldRebalance'), target: 'idle' },
      entry: assign({ rebalanceWaitMs: null }),
      on: { ...onSwitchover, 'containers.spread': { target: 'awaitingRebalanceOffer', actions: withEvent('noteRebalanceWait') } },
      after: { rebalanceEveryMs: 'awaitingRebalanceOffer' },
    },
    awaitingRebalanceOffer: {
      tags: ['unbalanced', 'movingContainer'],
      meta: waiting('an offer from a Mesos agent that has fewer containers', advice.retries),
      always: { guard: not('shouldRebalance'), target: 'idle' },
      on: { ...onSwitchover, 'containers.spread': { actions: [withEvent('noteRebalanceWait'), 'reviveOffers'] } },
      initial: 'listingWork',
      states: {
        listingWork: {
          description: 'A container without work moves first. One that does not answer moves last.',
          entry: { type: 'noteRemovalCosts', params: {} },
          invoke: {
            id: 'listRemovalCosts',
            src: 'listRemovalCosts',
            input: ({ context }) => ({ nodes: rebalanceCandidates(context) }),
            onDone: { target: 'awaitingOffer', actions: { type: 'noteRemovalCosts', params: ({ event }) => event.output } },
            onError: 'awaitingOffer',
          },
          after: { kernelPollMs: 'awaitingOffer' },
        },
        awaitingOffer: {
          entry: 'reviveOffers',
          on: {
            'offers.received': { guard: withEvent('hasBetterOffer'), target: '#evacuatingKernels', actions: withEvent('planRebalance') },
          },
          after: { offersMs: '#unbalanced' },
        },
      },
    },
    evacuatingKernels: {
      id: 'evacuatingKernels',
      tags: ['evacuatingKernels', 'movingContainer'],
      meta: waiting('the work in a container to end, and its kernels to save their variables', advice.shortenWait),
      description: 'The container takes no new kernels. If the cluster is degraded afterwards, the step is planned again.',
      exit: ['forgetRemoval', 'updateRollout'],
      always: { guard: not('isRemovalDue'), target: 'awaitingReports' },
      on: {
        'kernels.awaited': { actions: [withEvent('noteBusyKernels'), 'updateRollout'] },
        // The wait can last days. It begins again afterwards, so no cell is interrupted sooner.
        'leader.switchover': { guard: withEvent('mustSwitchOver'), target: 'switchingOver' },
      },
      initial: 'awaitingKernels',
      states: {
        awaitingKernels: {
          invoke: {
            id: 'evacuation',
            src: 'evacuation',
            input: ({ context }) => ({
              ...memberNode(context, required(context.removal, 'a planned removal').taskId),
              timeoutMs: kernelWaitMs(context),
            }),
            onDone: [{ guard: and(['isRemovalDue', 'canRemove']), target: 'done', actions: 'evict' }, { target: 'done' }],
            onError: exitOnFailure('evacuation', '#cluster.deposed'),
          },
          on: {
            'agents.leaving': {
              guard: ({ context, event }) => startsWindow(context, event.offers),
              target: 'awaitingKernels',
              reenter: true,
              actions: withEvent('noteInverseOffers'),
            },
            'containers.spread': {
              guard: ({ context, event }) => context.removal?.cause === 'rebalance' && event.kernelWaitMs !== undefined,
              target: 'awaitingKernels',
              reenter: true,
              actions: withEvent('noteRebalanceWait'),
            },
          },
        },
        done: { type: 'final' },
      },
      onDone: 'awaitingReports',
    },
    transferringLeadership: {
      tags: 'transferringLeadership',
      meta: waiting('the leadership to move off a container that is being removed', advice.etcd),
      invoke: {
        id: 'transferLeadership',
        src: 'transferLeadership',
        input: ({ context }) => ({
          leader: memberNode(context, required(context.leader, 'a leader').taskId),
          avoid: ineligibleLeaders(context),
        }),
        onDone: 'awaitingReports',
        onError: { target: 'awaitingReports', actions: reportError('leader.transfer_failed') },
      },
      after: { transferLeadershipMs: { target: 'awaitingReports', actions: reportTimeout('leader.transfer_failed') } },
    },
    switchingOver: {
      tags: 'transferringLeadership',
      meta: waiting('the leadership to move to the chosen follower', advice.etcd),
      description: 'Tried once and not stored. Jupyter follows the new leader as after any election.',
      entry: {
        type: 'report',
        params: ({ context, event }) => {
          assertEvent(event, 'leader.switchover');
          return createEvent('leader.transferring', { taskId: required(context.leader, 'a leader').taskId, reason: event.why });
        },
      },
      invoke: {
        id: 'switchOver',
        src: 'transferLeadership',
        input: ({ context, event }) => {
          assertEvent(event, 'leader.switchover');
          return { leader: memberNode(context, required(context.leader, 'a leader').taskId), avoid: nonCandidates(context, event.taskId) };
        },
        onDone: 'awaitingReports',
        onError: { target: 'awaitingReports', actions: reportError('leader.transfer_failed') },
      },
      after: { transferLeadershipMs: { target: 'awaitingReports', actions: reportTimeout('leader.transfer_failed') } },
    },
    awaitingReports: {
      tags: 'movingContainer',
      meta: waiting('the containers to report the planned change', advice.retries),
      description: 'Waits for the container reports to reflect the last step.',
      after: { awaitReportsMs: 'idle' },
    },
  },
});
