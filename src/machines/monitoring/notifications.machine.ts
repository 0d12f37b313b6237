/**
 * Delivers notifications at least once. It stores a message before it sends it, and removes it only after it has arrived, so the next
 * daemon repeats an interrupted delivery under the same id. The chart runs outside the cluster statechart, which never waits for it.
 */
import { assign, enqueueActions, setup } from 'xstate';
import { createEvent } from '../../domain/events/catalog.ts';
import {
  planDeliveries,
  type Attempt,
  type Delivery,
  type Observation,
  type Outbox,
  type Plan,
} from '../../domain/notifications/outbox.ts';
import { delaysOf } from '../shared/delays.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';
import { required, withEvent } from '../shared/params.ts';
import { reported, timedOut, type Reported } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';

const seeNotifyErrors = 'Check the warnings of `./regent status`.';

interface NotificationsContext {
  /** As it was last read or stored. */
  readonly outbox: Outbox | null;
  readonly plan: Plan | null;
  /** The attempts whose outcome is not stored yet. */
  readonly attempts: readonly Attempt[];
  /** Why no destination can be served. */
  readonly failure: string | null;
}

const outboxOf = ({ outbox }: NotificationsContext): Outbox => required(outbox, 'an outbox');
const planOf = ({ plan }: NotificationsContext): Plan => required(plan, 'a plan');
const onError = { target: 'failed', actions: withEvent('noteFailure') } as const;
const after = { notifyStepMs: { target: 'failed', actions: { type: 'noteFailure', params: { error: timedOut } } } } as const;

export const notificationsMachine = setup({
  types: { context: {} as NotificationsContext, emitted: {} as Reported, meta: {} as StateMeta },
  actors: {
    loadOutbox: promiseSlot<Outbox, undefined>('loadOutbox'),
    observe: promiseSlot<Observation, Outbox>('observe'),
    saveOutbox: promiseSlot<void, Outbox>('saveOutbox'),
    deliver: promiseSlot<readonly Attempt[], readonly Delivery[]>('deliver'),
  },
  actions: {
    plan: assign(({ context }, { output }: { output: Observation }) => ({
      plan: planDeliveries(outboxOf(context), context.attempts, output),
    })),
    adoptPlan: enqueueActions(({ context, enqueue }) => {
      const { outbox, events } = planOf(context);
      enqueue.assign({ outbox, attempts: [], failure: null });
      for (const event of events) enqueue.emit(reported(event));
    }),
    /** Reports only the first of a series of failures. */
    noteFailure: enqueueActions(({ context, enqueue }, { error }: { error: unknown }) => {
      enqueue.assign({ failure: reasonOf(error) });
      if (context.failure === null) enqueue.emit(reported(createEvent('notify.failed', { reason: reasonOf(error) })));
    }),
  },
  guards: {
    hasChanges: ({ context }) => planOf(context).outbox !== context.outbox,
    hasDeliveries: ({ context }) => planOf(context).deliveries.length > 0,
  },
  delays: delaysOf('notifyStepMs', 'notifyEveryMs'),
}).createMachine({
  id: 'notifications',
  context: { outbox: null, plan: null, attempts: [], failure: null },
  initial: 'loading',
  states: {
    loading: {
      meta: waiting('the infra etcd to return the outbox', advice.infraEtcd),
      invoke: {
        id: 'loadOutbox',
        src: 'loadOutbox',
        onDone: { target: 'observing', actions: assign({ outbox: ({ event }) => event.output }) },
        onError,
      },
      after,
    },
    observing: {
      meta: stable(),
      invoke: {
        id: 'observe',
        src: 'observe',
        input: ({ context }) => outboxOf(context),
        onDone: { target: 'planned', actions: withEvent('plan') },
        onError,
      },
      after,
    },
    planned: { always: [{ guard: 'hasChanges', target: 'saving' }, { target: 'stored' }] },
    saving: {
      meta: waiting('the infra etcd to store the outbox', advice.infraEtcd),
      invoke: { id: 'saveOutbox', src: 'saveOutbox', input: ({ context }) => planOf(context).outbox, onDone: 'stored', onError },
      after,
    },
    stored: { entry: 'adoptPlan', always: [{ guard: 'hasDeliveries', target: 'sending' }, { target: 'idle' }] },
    sending: {
      meta: waiting('the destinations to accept a message', seeNotifyErrors),
      invoke: {
        id: 'deliver',
        src: 'deliver',
        input: ({ context }) => planOf(context).deliveries,
        onDone: { target: 'observing', actions: assign({ attempts: ({ event }) => event.output }) },
        onError,
      },
      after,
    },
    idle: { meta: stable({ tone: 'idle' }), after: { notifyEveryMs: 'observing' } },
    failed: {
      meta: waiting('the outbox and the list of destinations to be usable', seeNotifyErrors, { name: 'cannot notify' }),
      description: 'The outbox is read again, because a write may have succeeded unnoticed.',
      after: { notifyEveryMs: 'loading' },
    },
  },
});
