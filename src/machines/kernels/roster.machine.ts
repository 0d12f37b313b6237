/**
 * Keeps the serving Jupyter's roster current: the containers that may run kernels. Jupyter replaces a kernel only after its container has
 * left the roster.
 */
import { assign, enqueueActions, setup } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import type { Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import { delaysOf, retryState } from '../shared/delays.ts';
import type { ClusterToRoster } from '../shared/events.ts';
import { required, withEvent } from '../shared/params.ts';
import { reported, timedOut } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';

const sendingLabel = waiting('Jupyter to accept the list of containers', advice.container);

interface RosterContext {
  readonly roster: Roster | null;
  /** The routed container. */
  readonly server: string | null;
  readonly hasFailed: boolean;
}

function serverOf({ roster, server }: RosterContext): ReachableNode | null {
  const host = roster?.hosts.find(({ taskId }) => taskId === server);
  return host === undefined ? null : { taskId: host.taskId, address: host.address };
}

export const rosterMachine = setup({
  types: { context: {} as RosterContext, events: {} as ClusterToRoster, meta: {} as StateMeta },
  actors: { sendRoster: promiseSlot<void, { node: ReachableNode; roster: Roster }>('sendRoster') },
  actions: {
    noteRoster: assign((_, { roster }: { roster: Roster }) => ({ roster, hasFailed: false })),
    noteRoute: assign((_, { taskId }: { taskId: string | null }) => ({ server: taskId, hasFailed: false })),
    /** Reports a failure from the second one on. The first usually means that Jupyter has just died, which is reported elsewhere. */
    reportRosterFailure: enqueueActions(({ context, enqueue }, { reason }: { reason: string }) => {
      const taskId = required(context.server, 'a routed container');
      if (context.hasFailed) enqueue.sendParent(reported(createEvent('kernel.roster_failed', { taskId, reason })));
      enqueue.assign({ hasFailed: true });
    }),
  },
  guards: { hasServer: ({ context }) => serverOf(context) !== null },
  delays: delaysOf('retryMs', 'rosterMs'),
}).createMachine({
  id: 'roster',
  context: { roster: null, server: null, hasFailed: false },
  initial: 'awaitingJupyter',
  on: {
    'roster.changed': { target: '.deciding', actions: withEvent('noteRoster') },
    'route.changed': { target: '.deciding', actions: withEvent('noteRoute') },
  },
  states: {
    awaitingJupyter: { meta: stable({ tone: 'idle' }) },
    deciding: { always: [{ guard: 'hasServer', target: 'sending' }, { target: 'awaitingJupyter' }] },
    sending: {
      meta: sendingLabel,
      invoke: {
        id: 'sendRoster',
        src: 'sendRoster',
        input: ({ context }) => ({ node: required(serverOf(context), 'a routed container'), roster: required(context.roster, 'a roster') }),
        onDone: 'upToDate',
        onError: {
          target: 'retryingSend',
          actions: { type: 'reportRosterFailure', params: ({ event }) => ({ reason: reasonOf(event.error) }) },
        },
      },
      after: { rosterMs: { target: 'retryingSend', actions: { type: 'reportRosterFailure', params: { reason: timedOut } } } },
    },
    retryingSend: retryState('sending', sendingLabel),
    upToDate: { meta: stable() },
  },
});
