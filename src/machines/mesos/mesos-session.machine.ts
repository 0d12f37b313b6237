/**
 * The daemon's subscription to the Mesos master. It subscribes, detects a lost master and reconnects. It forwards the master's events to
 * the cluster chart, and sends that chart's calls through the open subscription.
 */
import { assign, sendParent, sendTo, setup } from 'xstate';
import { backoffMs } from '../../domain/backoff.ts';
import { delaysOf } from '../shared/delays.ts';
import { limits } from '../shared/limits.ts';
import { withEvent } from '../shared/params.ts';
import { callbackSlot } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';
import { isFrameworkGone, type SubscriptionCommand, type SubscriptionEvent } from '../../domain/mesos/observations.ts';
import type { MesosSessionTag } from '../../domain/monitoring/tags.ts';
import type { SessionToCluster } from '../shared/events.ts';

export interface MesosSessionInput {
  readonly frameworkId: string | null;
}

interface MesosSessionContext {
  frameworkId: string | null;
  /** Consecutive failures to subscribe, which determine the backoff. */
  failures: number;
  /** The URL of the master that is being contacted or is connected. */
  master: string | null;
  /** The masters registered in ZooKeeper, leader first. Empty if ZooKeeper is not used. */
  masters: readonly string[];
  why: string;
  /** The master's message, if it refused the last attempt or a call since. */
  refusal: string | null;
}

type MesosSessionEvent = SubscriptionEvent | SubscriptionCommand;

/** The backoff in milliseconds after `failures` failures. `chance`, in [0, 1), is jitter that keeps daemons from retrying in step. */
export function subscribePauseMs(failures: number, chance = 1): number {
  return backoffMs(failures, chance, { firstMs: limits.subscribeBackoffMs, maxMs: limits.subscribeBackoffMaxMs });
}

export const mesosSessionMachine = setup({
  types: {
    input: {} as MesosSessionInput,
    context: {} as MesosSessionContext,
    events: {} as MesosSessionEvent,
    meta: {} as StateMeta,
    tags: {} as MesosSessionTag,
  },
  actors: {
    subscription: callbackSlot<{ frameworkId: string | null }>('subscription'),
  },
  actions: {
    notify: sendParent((_, params: SessionToCluster): SessionToCluster => params),
    forward: sendTo('subscription', ({ event }) => event),
    noteReason: assign((_, { why }: { why: string }) => ({ why, refusal: null })),
    noteError: assign((_, { message }: { message: string }) => ({ why: message, refusal: null })),
    noteRefusal: assign((_, { message }: { message: string }) => ({ why: message, refusal: message })),
    countFailure: assign({ failures: ({ context }) => context.failures + 1 }),
  },
  guards: {
    isFrameworkGone: (_, { message }: { message: string }) => isFrameworkGone(message),
    isFailedOver: (_, { message }: { message: string }) => /failed over/i.test(message),
  },
  delays: {
    ...delaysOf('subscribeMs'),
    // composition.ts overrides this delay to add jitter.
    backoff: ({ context }) => subscribePauseMs(context.failures),
  },
}).createMachine({
  id: 'mesosSession',
  context: ({ input }) => ({ frameworkId: input.frameworkId, failures: 0, master: null, masters: [], why: '', refusal: null }),
  initial: 'connected',
  states: {
    connected: {
      tags: 'connected',
      initial: 'opening',
      invoke: {
        id: 'subscription',
        src: 'subscription',
        input: ({ context }) => ({ frameworkId: context.frameworkId }),
        onError: { target: 'backingOff', actions: { type: 'noteReason', params: ({ event }) => ({ why: String(event.error) }) } },
      },
      on: {
        'mesos.disconnected': { target: 'backingOff', actions: withEvent('noteReason') },
        'mesos.error': [
          { guard: withEvent('isFrameworkGone'), target: 'frameworkRemoved', actions: withEvent('noteError') },
          { guard: withEvent('isFailedOver'), target: 'superseded', actions: withEvent('noteError') },
          { target: 'backingOff', actions: withEvent('noteRefusal') },
        ],
        'mesos.mastersKnown': { actions: assign({ masters: ({ event }) => event.urls }) },
        // The failed call may have been a DECLINE or a REVIVE. Resubscribing makes up for it, because the master then resets its offers and
        // filters.
        'mesos.callFailed': {
          target: 'backingOff',
          actions: { type: 'noteReason', params: ({ event }) => ({ why: `it did not take ${event.call}: ${event.why}` }) },
        },
      },
      states: {
        opening: {
          initial: 'findingMaster',
          states: {
            findingMaster: {
              meta: waiting('the address of the leading Mesos master', advice.master),
              description: 'Finds the leading master through ZooKeeper or by trying each URL.',
            },
            subscribing: { meta: waiting('the Mesos master to answer', advice.master) },
          },
          on: {
            // This event repeats for each redirect to the leading master.
            'mesos.masterFound': { target: '.subscribing', actions: assign({ master: ({ event }) => event.url }) },
            'mesos.subscribed': {
              target: 'subscribed',
              actions: [
                assign({ frameworkId: ({ event }) => event.frameworkId, failures: 0, refusal: null }),
                { type: 'notify', params: ({ event }) => ({ type: 'session.subscribed', frameworkId: event.frameworkId }) },
              ],
            },
          },
          after: {
            subscribeMs: {
              target: '#backingOff',
              actions: { type: 'noteReason', params: { why: 'the master did not answer SUBSCRIBE in time' } },
            },
          },
        },
        subscribed: {
          tags: 'subscribed',
          initial: 'receivingHeartbeats',
          states: {
            receivingHeartbeats: { tags: 'receivingHeartbeats', meta: stable(), on: { 'mesos.heartbeatMissed': 'heartbeatMissed' } },
            heartbeatMissed: {
              meta: waiting('an overdue heartbeat from the Mesos master', advice.master, { tone: 'bad' }),
              description: 'The master missed its heartbeat. The subscription is dropped if this persists.',
              on: { 'mesos.heardAgain': 'receivingHeartbeats' },
            },
          },
          on: {
            'mesos.offers': { actions: { type: 'notify', params: ({ event }) => ({ type: 'offers.received', offers: event.offers }) } },
            'mesos.rescind': { actions: { type: 'notify', params: ({ event }) => ({ type: 'offer.rescinded', offerId: event.offerId }) } },
            'mesos.inverseOffers': {
              actions: { type: 'notify', params: ({ event }) => ({ type: 'agents.leaving', offers: event.offers }) },
            },
            'mesos.rescindInverse': {
              actions: { type: 'notify', params: ({ event }) => ({ type: 'agent.staying', offerId: event.offerId }) },
            },
            'mesos.update': { actions: { type: 'notify', params: ({ event }) => ({ type: 'task.changed', news: event.news }) } },
            'mesos.failure': { actions: { type: 'notify', params: ({ event }) => ({ type: 'agent.failed', agentId: event.agentId }) } },
            'offers.decline': { actions: 'forward' },
            'agents.release': { actions: 'forward' },
            'offers.revive': { actions: 'forward' },
            'offers.suppress': { actions: 'forward' },
            'tasks.reconcile': { actions: 'forward' },
            'task.kill': { actions: 'forward' },
          },
        },
      },
    },
    backingOff: {
      meta: waiting('the next attempt to reach a Mesos master', advice.master, { tone: 'bad' }),
      id: 'backingOff',
      entry: [
        'countFailure',
        { type: 'notify', params: ({ context }) => ({ type: 'session.lost', why: context.why, isRefused: context.refusal !== null }) },
      ],
      after: { backoff: 'connected' },
    },
    // The daemon exits, because resubscribing would make the two schedulers evict each other forever.
    superseded: {
      meta: waiting('nothing: another scheduler subscribed as this framework', 'Look for a second daemon of this cluster.', {
        tone: 'bad',
      }),
      description: 'Another scheduler subscribed with the same id. Resubscribing would make the two displace each other forever.',
      entry: { type: 'notify', params: ({ context }) => ({ type: 'session.failedOver', why: context.why }) },
    },
    frameworkRemoved: {
      meta: waiting('a Mesos master to register a new framework', advice.master, { tone: 'bad' }),
      description: 'The framework was torn down or its failover timeout expired. A new id is needed.',
      entry: [{ type: 'notify', params: ({ context }) => ({ type: 'session.removed', why: context.why }) }, assign({ frameworkId: null })],
      after: { backoff: 'connected' },
    },
  },
});
