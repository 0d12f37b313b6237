/**
 * Monitors one running container. It follows the supervisor's reports, reconnects if the connection breaks, and periodically repairs
 * external changes. It reports an unresponsive container, and the cluster chart decides whether to replace it.
 */
import { assign, raise, sendParent, setup } from 'xstate';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import type { NodeCheckResult } from '../../ports/node-shell.ts';
import { delaysOf, retryState } from '../shared/delays.ts';
import type { ContainerToNodeWatch, NodeWatchToContainer } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { withEvent } from '../shared/params.ts';
import { callbackSlot, promiseSlot, reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';

export interface NodeWatchInput {
  readonly node: ReachableNode;
}

interface NodeWatchContext {
  node: ReachableNode;
  /** Whether this container may run Jupyter. If so, only the failover chart starts and stops it. If not, the health check stops it. */
  mayServe: boolean;
  /** Consecutive failed health checks. */
  failures: number;
}

export const nodeWatchMachine = setup({
  types: {
    input: {} as NodeWatchInput,
    context: {} as NodeWatchContext,
    events: {} as
      | ContainerToNodeWatch
      | NodeWatchToContainer
      | { type: 'connection.lost'; why: string }
      | ({ type: 'tended' } & NodeCheckResult),
    meta: {} as StateMeta,
  },
  actors: {
    followReports: callbackSlot<{ node: ReachableNode }>('followReports'),
    checkHealth: promiseSlot<NodeCheckResult, { node: ReachableNode; mayServe: boolean }>('checkHealth'),
  },
  actions: {
    forward: sendParent((_, event: NodeWatchToContainer) => event),
    notifyUnresponsive: sendParent(({ context }, { why }: { why: string }): NodeWatchToContainer => ({
      type: 'node.silent',
      why,
      ...(context.failures >= limits.slowHealthCheckFailures && { isOverdue: true }),
    })),
    notifyCpuWait: sendParent((_, params: { waitMsPerS: number | null }): NodeWatchToContainer => ({ type: 'cpu.short', ...params })),
    noteFailure: assign({ failures: ({ context }) => context.failures + 1 }),
  },
  guards: {
    hasReachedFailureLimit: ({ context }) => (context.failures + 1) % limits.healthCheckFailures === 0,
    isStarved: (_, { cpuWaitMsPerS }: NodeCheckResult) => (cpuWaitMsPerS ?? 0) > limits.starvedMsPerS,
    hasRecovered: (_, { cpuWaitMsPerS }: NodeCheckResult) => (cpuWaitMsPerS ?? 0) < limits.starvedMsPerS / 2,
  },
  delays: delaysOf('healthCheckEveryMs', 'healthCheckRetryMs', 'healthCheckTimeoutMs', 'retryMs'),
}).createMachine({
  id: 'nodeWatch',
  context: ({ input }) => ({ node: input.node, mayServe: true, failures: 0 }),
  type: 'parallel',
  states: {
    reports: {
      initial: 'following',
      states: {
        following: {
          meta: stable({ name: 'following reports' }),
          invoke: {
            id: 'followReports',
            src: 'followReports',
            input: ({ context }) => ({ node: context.node }),
            onError: 'reconnecting',
          },
          on: {
            'service.died': { actions: withEvent('forward') },
            'kernel.ended': { actions: withEvent('forward') },
            'kernels.listed': { actions: withEvent('forward') },
            'connection.lost': 'reconnecting',
          },
        },
        reconnecting: retryState('following', waiting('a connection to the supervisor in the container', advice.container)),
      },
    },
    healthCheck: {
      meta: stable(),
      initial: 'awaitingNextCheck',
      on: {
        // Changing state cancels a health check that began with the old `mayServe`.
        'jupyter.allowed': { target: '.awaitingNextCheck', actions: assign({ mayServe: true }) },
        // The next check starts a standby Jupyter. Delay it briefly, because the Jupyter that takes over needs the CPU first.
        'jupyter.forbidden': { target: '.awaitingEarlyCheck', actions: assign({ mayServe: false }) },
      },
      states: {
        awaitingNextCheck: { after: { healthCheckEveryMs: 'checking' } },
        awaitingEarlyCheck: { after: { healthCheckRetryMs: 'checking' } },
        checking: {
          invoke: {
            id: 'checkHealth',
            src: 'checkHealth',
            input: ({ context }) => ({ node: context.node, mayServe: context.mayServe }),
            onDone: {
              target: 'awaitingNextCheck',
              actions: [assign({ failures: 0 }), raise(({ event }) => ({ type: 'tended', ...event.output }))],
            },
            onError: [
              {
                guard: 'hasReachedFailureLimit',
                target: 'awaitingNextCheck',
                actions: ['noteFailure', { type: 'notifyUnresponsive', params: ({ event }) => ({ why: reasonOf(event.error) }) }],
              },
              { target: 'awaitingEarlyCheck', actions: 'noteFailure' },
            ],
          },
          after: {
            healthCheckTimeoutMs: [
              {
                guard: 'hasReachedFailureLimit',
                target: 'awaitingNextCheck',
                actions: ['noteFailure', { type: 'notifyUnresponsive', params: { why: 'it does not answer in time' } }],
              },
              { target: 'awaitingEarlyCheck', actions: 'noteFailure' },
            ],
          },
        },
      },
    },
    cpu: {
      initial: 'sufficient',
      states: {
        sufficient: {
          meta: stable({ name: 'enough CPU' }),
          on: { tended: { guard: withEvent('isStarved'), target: 'starved', actions: { type: 'notifyCpuWait', params: waitOf } } },
        },
        starved: {
          meta: waiting('the agent to give the container more CPU', "Reduce the agent's load, or raise `--cpus`.", { name: 'CPU-starved' }),
          on: {
            tended: [
              { guard: withEvent('hasRecovered'), target: 'sufficient', actions: { type: 'notifyCpuWait', params: { waitMsPerS: null } } },
              { actions: { type: 'notifyCpuWait', params: waitOf } },
            ],
          },
        },
      },
    },
  },
});

function waitOf({ event }: { event: NodeCheckResult }): { waitMsPerS: number | null } {
  return { waitMsPerS: event.cpuWaitMsPerS };
}
