/** The model of the delivery of notifications. Reading the outbox again after a failure is what the next daemon does too. */
import assert from 'node:assert/strict';
import type { Run } from '#model-tests';
import { hostFinding } from '../../../src/domain/notifications/findings.ts';
import { emptyOutbox, type Attempt, type Delivery, type Outbox } from '../../../src/domain/notifications/outbox.ts';
import { notificationsMachine } from '../../../src/machines/monitoring/notifications.machine.ts';
import { describeStatechart } from './statechart.ts';

const destinations = ['a', 'b'];

/** Returns what the store may hold: a write that failed may have succeeded. */
function storedIn({ snapshot: { context } }: Run): readonly Outbox[] {
  return [...new Set([context.outbox ?? emptyOutbox(0), ...(context.plan === null ? [] : [context.plan.outbox])])];
}

describeStatechart(notificationsMachine, {
  inputs: [undefined],
  answers: {
    loadOutbox: (_, run) => storedIn(run),
    observe: (_, { steps: { length } }) =>
      [true, false].map((isUp) => ({ nowMs: length * 1000, id: `m${length}`, random: 0, destinations, findings: { hosts: { h: hostFinding('h', isUp) } } })),
    saveOutbox: () => [undefined],
    deliver: ({ input: deliveries }) =>
      [[], ['b'], destinations].map((failing) =>
        (deliveries as readonly Delivery[]).map((each) => ({
          ...each,
          label: each.destination,
          failure: failing.includes(each.destination) ? { reason: 'busy', retryAfterMs: 5_000 } : null,
        })),
      ),
  },
  walks: { count: 10, length: 80 },
  shape: ({ outbox, plan, attempts, failure }) => [
    plan && [plan.outbox === outbox, plan.deliveries.length, plan.outbox.messages.length > 0],
    (outbox as Outbox | null)?.messages.slice(0, 1).map(({ doneFor }) => doneFor.length > 0),
    (attempts as readonly Attempt[]).map((attempt) => attempt.failure === null),
    failure === null,
  ],
  // A series of failures is reported once, and `status` shows the latest.
  tells: ({ context }) => context.failure !== null,
  laws: {
    'it sends only stored messages, in order, and none that it knows to have arrived': () => {
      const arrived = new Set<string>();
      let stored = emptyOutbox(0);
      return ({ answered, started, context }) => {
        if (answered?.state === 'done' && answered.slot === 'loadOutbox') stored = context.outbox;
        if (answered?.state === 'done' && answered.slot === 'saveOutbox') stored = answered.input as Outbox;
        for (const { destination, message, failure } of context.attempts as Attempt[]) if (!failure) arrived.add(destination + message.id);
        for (const { destination, message } of (started.find(({ slot }) => slot === 'deliver')?.input ?? []) as Delivery[])
          assert.equal(message.id, stored.messages.find(({ id }) => !arrived.has(destination + id))?.id);
      };
    },
    'a message leaves the store only after every destination has accepted it': () => {
      const arrived = new Set<string>();
      return ({ started, context }) => {
        for (const { destination, message, failure } of context.attempts as Attempt[]) if (!failure) arrived.add(destination + message.id);
        const next = started.find(({ slot }) => slot === 'saveOutbox')?.input as Outbox | undefined;
        for (const { id } of next === undefined ? [] : (context.outbox as Outbox).messages)
          assert.ok(next?.messages.some((kept) => kept.id === id) || destinations.every((each) => arrived.has(each + id)));
      };
    },
  },
});
