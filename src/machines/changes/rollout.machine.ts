/**
 * A rolling change: replaces one container at a time, followers first, checks each new one, and rolls back if one is unhealthy. Each phase
 * is stored before it takes effect, so another daemon can resume it. This statechart only names the container to retire; the cluster's
 * maintenance region stops it, so a rollout never overlaps with a drain or a scale-down.
 */
import { not } from 'xstate';
import { isAdvancing, type RolloutStep } from '../../domain/changes/rollout.ts';
import { retryState } from '../shared/delays.ts';
import { limits } from '../shared/limits.ts';
import { required, withEvent } from '../shared/params.ts';
import { reportWriteError, reportWriteTimeout, timedOut } from '../shared/report.ts';
import { nodeToCheck, rollout, stepOf, type RolloutContext } from './rollout.setup.ts';
import { reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting } from '../shared/labels.ts';

const abortRollout = 'To roll back, run `./regent apply --abort`.';
const savingLabel = waiting('the infra etcd to store the rollout', advice.infraEtcd);
const checkingLabel = waiting('a new container to pass its health check', abortRollout);

const when = (params: RolloutStep['kind']) => ({ type: 'isStep', params }) as const;
const during = (params: RolloutStep['kind']) => ({ guard: { type: 'isStepOver', params }, target: 'awaitingMembers' }) as const;

function stepFailure({ context }: { context: RolloutContext }): { reason: string } {
  const step = stepOf(context);
  return { reason: required('reason' in step ? step.reason : null, 'a failed or blocked step') };
}

export const rolloutMachine = rollout.createMachine({
  id: 'rollout',
  context: ({ input }) => ({ rollout: input.rollout, view: null, checked: [], subject: null, failures: [] }),
  initial: 'idle',
  on: {
    'cluster.changed': { actions: withEvent('noteView') },
    'rollout.start': { guard: 'canStart', target: '.saving', actions: withEvent('begin') },
    'rollout.abort': {
      guard: 'isAdvancing',
      target: '.saving',
      actions: { type: 'rollBack', params: { reason: 'aborted by an operator' } },
    },
  },
  states: {
    idle: { tags: 'idle', meta: stable({ name: 'no rollout' }), always: { guard: 'isActive', target: 'active' } },
    saving: {
      meta: savingLabel,
      invoke: {
        id: 'saveRollout',
        src: 'saveRollout',
        input: ({ context }) => ({ rollout: required(context.rollout, 'a rollout') }),
        onDone: { target: 'idle', actions: 'announce' },
        onError: { target: 'retryingSave', actions: reportWriteError('rollout') },
      },
      after: { storeMs: { target: 'retryingSave', actions: reportWriteTimeout('rollout') } },
    },
    retryingSave: retryState('saving', savingLabel),
    awaitingKernels: {
      meta: waiting('the work in a container to end', advice.shortenWait),
      description: 'Waiting for work does not count against the deadline.',
      always: { guard: not('isAwaitingKernels'), target: 'active' },
    },
    active: {
      description: 'Each container that passes its check restarts the deadline. A rollback has none.',
      initial: 'awaitingMembers',
      always: { guard: 'isAwaitingKernels', target: 'awaitingKernels' },
      after: {
        rolloutStepMs: {
          guard: 'isAdvancing',
          target: 'saving',
          actions: { type: 'rollBack', params: { reason: `no new container became healthy within ${limits.rolloutStepMs / 1_000} s` } },
        },
      },
      states: {
        awaitingMembers: {
          meta: waiting('every container to be an etcd voter before the rollout continues', abortRollout),
          exit: 'selectContainer',
          always: [
            { guard: when('fail'), target: '#rollout.saving', actions: { type: 'rollBack', params: stepFailure } },
            { guard: when('blocked'), target: 'blocked' },
            { guard: when('check'), target: 'checking' },
            { guard: when('replaceFollower'), target: 'replacingFollower' },
            { guard: when('replaceLeader'), target: 'replacingLeader' },
            {
              guard: when('finish'),
              target: '#rollout.saving',
              actions: {
                type: 'enterPhase',
                params: ({ context }) => ({ phase: isAdvancing(context.rollout) ? 'complete' : 'rolledBack' }),
              },
            },
          ],
        },
        replacingFollower: {
          meta: waiting('the rollout to stop a follower', abortRollout),
          entry: 'retire',
          exit: 'cancelRetirement',
          always: during('replaceFollower'),
        },
        replacingLeader: {
          meta: waiting('an updated container to take over as leader', abortRollout),
          entry: 'retire',
          exit: 'cancelRetirement',
          always: during('replaceLeader'),
        },
        blocked: {
          meta: waiting('a new container to be placed or to serve Jupyter', 'If this lasts, the rollout is rolled back.'),
          description: 'An overload stretches the deadline, so it restarts when one begins or ends.',
          always: during('blocked'),
          on: { 'load.changed': { target: 'blocked', reenter: true } },
          after: { rolloutBlockedMs: { target: '#rollout.saving', actions: { type: 'rollBack', params: stepFailure } } },
        },
        checking: {
          meta: checkingLabel,
          description: 'The share is writable, Jupyter starts, and a kernel runs a cell.',
          always: during('check'),
          invoke: {
            id: 'checkContainer',
            src: 'checkContainer',
            input: ({ context }) => ({ node: nodeToCheck(context) }),
            onDone: [
              {
                guard: 'isCanary',
                target: '#rollout.saving',
                actions: ['notePassed', { type: 'enterPhase', params: { phase: 'rolling' } }],
              },
              { target: '#rollout.active', reenter: true, actions: 'notePassed' },
            ],
            onError: {
              target: 'retryingCheck',
              actions: { type: 'noteFailed', params: ({ event }) => ({ reason: reasonOf(event.error) }) },
            },
          },
          after: { rolloutCheckMs: { target: 'retryingCheck', actions: { type: 'noteFailed', params: { reason: timedOut } } } },
        },
        retryingCheck: {
          ...retryState('checking', checkingLabel),
          always: [
            during('check'),
            {
              guard: 'hasFailedChecks',
              target: '#rollout.saving',
              actions: {
                type: 'rollBack',
                params: ({ context }) => ({ reason: `${context.subject} is unhealthy: ${context.failures.at(-1)}` }),
              },
            },
          ],
        },
      },
    },
  },
});
