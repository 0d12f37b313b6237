/**
 * A Multi-Paxos proposer. One prepare phase makes it the leader for all slots, after which each command takes one round of accept messages
 * (Lamport 2001, section 3). It re-proposes the values that the promises report, and fills gaps with no-ops.
 */
import { and, assign, setup } from 'xstate';
import { messageOf, outputsOf, speech, withNode } from '../engine/node.ts';
import { majorityOf, nextNumber, valueToPropose } from '../paxos/rules.ts';
import type { MultiEvent, MultiMessage, Slots } from './messages.ts';

export interface LeaderInput {
  readonly id: string;
  readonly acceptors: readonly string[];
  readonly first: number;
  readonly stride: number;
}

export interface LeaderContext extends LeaderInput {
  readonly number: number;
  readonly highest: number;
  readonly promises: Readonly<Record<string, Slots>>;
  /** The values that it proposes under its current number, by slot. */
  readonly proposed: Readonly<Record<number, string>>;
  /** The acceptors that have accepted its proposal, by slot. */
  readonly acceptedBy: Readonly<Record<number, readonly string[]>>;
  readonly chosen: Readonly<Record<number, string>>;
}

const noOp = 'no-op';
const { send, say } = outputsOf<LeaderContext, MultiEvent>();

function promisesWith({ promises }: LeaderContext, event: MultiEvent): LeaderContext['promises'] {
  const { from, accepted } = messageOf(event, 'promise');
  return { ...promises, [from]: accepted };
}

function acceptedWith({ acceptedBy }: LeaderContext, event: MultiEvent): readonly string[] {
  const { from, slot } = messageOf(event, 'accepted');
  return withNode(acceptedBy[slot] ?? [], from);
}

/** A value for every slot up to the last one that a promise reports: the highest-numbered accepted value, or a no-op. */
function valuesToPropose(promises: LeaderContext['promises']): LeaderContext['proposed'] {
  const last = Math.max(0, ...Object.values(promises).flatMap((slots) => Object.keys(slots).map(Number)));
  return Object.fromEntries(
    Array.from({ length: last }, (_, k) => {
      const slot = k + 1;
      return [
        slot,
        valueToPropose(
          noOp,
          Object.values(promises).map((slots) => slots[slot] ?? null),
        ),
      ];
    }),
  );
}

const accepts = ({ id, acceptors, number, proposed }: LeaderContext, slots: readonly number[]): readonly MultiMessage[] =>
  slots.flatMap((slot) => acceptors.map((to) => ({ type: 'accept' as const, from: id, to, number, slot, value: proposed[slot] ?? noOp })));

const nextSlot = ({ proposed }: Pick<LeaderContext, 'proposed'>): number => Math.max(0, ...Object.keys(proposed).map(Number)) + 1;

export const leaderMachine = setup({
  types: { context: {} as LeaderContext, events: {} as MultiEvent, input: {} as LeaderInput },
  actions: {
    ...speech,
    beginRound: assign(({ context: { first, stride, number, highest } }) => ({
      number: nextNumber(first, stride, Math.max(number, highest)),
      promises: {},
      proposed: {},
      acceptedBy: {},
    })),
    countPromise: assign(({ context, event }) => ({ promises: promisesWith(context, event) })),
    takeOver: assign(({ context: { promises } }) => ({ proposed: valuesToPropose(promises) })),
    propose: assign(({ context, event }) => ({
      proposed: { ...context.proposed, [nextSlot(context)]: messageOf(event, 'command').value },
    })),
    countAcceptance: assign(({ context, event }) => ({
      acceptedBy: { ...context.acceptedBy, [messageOf(event, 'accepted').slot]: acceptedWith(context, event) },
    })),
    noteChosen: assign(({ context, event }) => {
      const { slot, value } = messageOf(event, 'accepted');
      return { chosen: { ...context.chosen, [slot]: value } };
    }),
    noteOutbid: assign(({ context, event }) => ({ highest: Math.max(context.highest, messageOf(event, 'nack').promised) })),
  },
  guards: {
    isOfThisRound: ({ context, event }) => 'number' in event && event.number === context.number,
    completesPromises: ({ context, event }) => Object.keys(promisesWith(context, event)).length >= majorityOf(context.acceptors.length),
    completesAcceptances: ({ context, event }) =>
      context.chosen[messageOf(event, 'accepted').slot] === undefined &&
      acceptedWith(context, event).length >= majorityOf(context.acceptors.length),
  },
}).createMachine({
  id: 'leader',
  context: ({ input }) => ({ ...input, number: 0, highest: 0, promises: {}, proposed: {}, acceptedBy: {}, chosen: {} }),
  initial: 'standingBy',
  on: { crash: { target: '.down', actions: say(({ id }) => `${id} crashes.`) } },
  states: {
    standingBy: { on: { stand: 'preparing' } },
    preparing: {
      entry: [
        'beginRound',
        send(({ id, acceptors, number }) => acceptors.map((to) => ({ type: 'prepare', from: id, to, number }))),
        say(({ id, number }) => `${id} asks for all slots under ${number}.`),
      ],
      on: {
        promise: [
          { guard: and(['isOfThisRound', 'completesPromises']), target: 'leading', actions: ['countPromise', 'takeOver'] },
          { guard: 'isOfThisRound', actions: 'countPromise' },
        ],
        nack: { guard: 'isOfThisRound', target: 'standingBy', actions: 'noteOutbid' },
      },
    },
    leading: {
      tags: 'leader',
      entry: [
        send((context) => accepts(context, Object.keys(context.proposed).map(Number))),
        say(({ id, number, proposed }) => {
          const again = Object.entries(proposed).map(([slot, value]) => `${slot}: "${value}"`);
          return `${id} leads under ${number}${again.length === 0 ? '' : ` and proposes again ${again.join(', ')}`}.`;
        }),
      ],
      on: {
        command: {
          actions: [
            'propose',
            send((context) => accepts(context, [nextSlot(context) - 1])),
            say((context, event) => `${context.id} proposes "${messageOf(event, 'command').value}" for slot ${nextSlot(context) - 1}.`),
          ],
        },
        accepted: [
          {
            guard: and(['isOfThisRound', 'completesAcceptances']),
            actions: [
              'countAcceptance',
              'noteChosen',
              say((_, event) => {
                const { slot, value } = messageOf(event, 'accepted');
                return `"${value}" is chosen for slot ${slot}.`;
              }),
            ],
          },
          { guard: 'isOfThisRound', actions: 'countAcceptance' },
        ],
        nack: {
          guard: 'isOfThisRound',
          target: 'standingBy',
          actions: [
            'noteOutbid',
            say(({ id }, event) => `${id} steps down: ${messageOf(event, 'nack').promised} was promised to another proposer.`),
          ],
        },
      },
    },
    down: { tags: 'down', on: { restart: 'standingBy' } },
  },
});
