/**
 * A Paxos proposer. It requests promises under its own number, then acceptance of a value, which is its client's only if no promise reports
 * an accepted one. If a majority becomes impossible, it backs off and retries with a higher number.
 */
import { and, assign, setup } from 'xstate';
import { messageOf, outputsOf, speech, withNode } from '../engine/node.ts';
import type { PaxosEvent } from './messages.ts';
import { majorityOf, nextNumber, valueToPropose, type Proposal } from './rules.ts';

export interface ProposerInput {
  readonly id: string;
  readonly acceptors: readonly string[];
  /** Its proposal numbers are `first`, `first + stride`, …, which no other proposer uses. */
  readonly first: number;
  readonly stride: number;
}

export interface ProposerContext extends ProposerInput {
  readonly number: number;
  /** Its client's value. */
  readonly own: string;
  /** The value that it proposes under its current number. */
  readonly value: string;
  readonly promises: Readonly<Record<string, Proposal | null>>;
  readonly acceptances: readonly string[];
  readonly refusals: readonly string[];
  /** The highest promised number that a refusal has reported. */
  readonly highest: number;
}

export interface ProposerRules {
  readonly valueToPropose: typeof valueToPropose;
  readonly majorityOf: typeof majorityOf;
}
export const paperProposer: ProposerRules = { valueToPropose, majorityOf };

const { send, say } = outputsOf<ProposerContext, PaxosEvent>();

export function proposer(rules: ProposerRules = paperProposer) {
  const promisesWith = ({ promises }: ProposerContext, event: PaxosEvent): ProposerContext['promises'] => {
    const { from, accepted } = messageOf(event, 'promise');
    return Object.fromEntries(Object.entries({ ...promises, [from]: accepted }).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  };
  return setup({
    types: { context: {} as ProposerContext, events: {} as PaxosEvent, input: {} as ProposerInput },
    delays: { backoff: Number.POSITIVE_INFINITY },
    actions: {
      ...speech,
      takeRequest: assign(({ event }) => ({ own: messageOf(event, 'request').value })),
      beginRound: assign(({ context: { first, stride, number, highest } }) => {
        const next = nextNumber(first, stride, Math.max(number, highest));
        return { number: next, value: '', promises: {}, acceptances: [], refusals: [] };
      }),
      /** A crash keeps `number` and `own`, which are on stable storage: a proposer must never propose two values under one number. */
      forgetRound: assign(() => ({ value: '', promises: {}, acceptances: [], refusals: [], highest: 0 })),
      countPromise: assign(({ context, event }) => ({ promises: promisesWith(context, event) })),
      chooseValue: assign(({ context: { own, promises } }) => ({
        value: rules.valueToPropose(own, Object.values(promises)),
        refusals: [],
      })),
      countAcceptance: assign(({ context, event }) => ({
        acceptances: withNode(context.acceptances, messageOf(event, 'accepted').from),
      })),
      countRefusal: assign(({ context, event }) => {
        const { from, promised } = messageOf(event, 'nack');
        return { refusals: withNode(context.refusals, from), highest: Math.max(context.highest, promised) };
      }),
    },
    guards: {
      wasAsked: ({ context }) => context.own !== '',
      isOfThisRound: ({ context, event }) => messageOf(event, 'promise', 'accepted', 'nack').number === context.number,
      isOfPrepare: ({ event }) => messageOf(event, 'nack').phase === 'prepare',
      isOfAccept: ({ event }) => messageOf(event, 'nack').phase === 'accept',
      completesPromises: ({ context, event }) =>
        Object.keys(promisesWith(context, event)).length >= rules.majorityOf(context.acceptors.length),
      completesAcceptances: ({ context, event }) =>
        withNode(context.acceptances, messageOf(event, 'accepted').from).length >= rules.majorityOf(context.acceptors.length),
      // The acceptors that have not refused no longer form a majority.
      isHopeless: ({ context, event }) => {
        const { acceptors, refusals } = context;
        return acceptors.length - withNode(refusals, messageOf(event, 'nack').from).length < majorityOf(acceptors.length);
      },
    },
  }).createMachine({
    id: 'proposer',
    context: ({ input }) => ({ ...input, number: 0, own: '', value: '', promises: {}, acceptances: [], refusals: [], highest: 0 }),
    initial: 'idle',
    on: { crash: { target: '.down', actions: ['forgetRound', say(({ id }) => `${id} crashes.`)] } },
    states: {
      idle: { tags: 'idle', on: { request: { target: 'preparing', actions: 'takeRequest' } } },
      preparing: {
        entry: [
          'beginRound',
          send(({ id, acceptors, number }) => acceptors.map((to) => ({ type: 'prepare', from: id, to, number }))),
          say(({ id, number, own }) => `${id} asks all acceptors to promise it ${number}, for "${own}".`),
        ],
        on: {
          promise: [
            { guard: and(['isOfThisRound', 'completesPromises']), target: 'accepting', actions: ['countPromise', 'chooseValue'] },
            { guard: 'isOfThisRound', actions: 'countPromise' },
          ],
          nack: [
            { guard: and(['isOfThisRound', 'isOfPrepare', 'isHopeless']), target: 'outbid', actions: 'countRefusal' },
            { guard: and(['isOfThisRound', 'isOfPrepare']), actions: 'countRefusal' },
          ],
        },
        after: { backoff: { target: 'preparing', reenter: true } },
      },
      accepting: {
        entry: [
          send(({ id, acceptors, number, value }) => acceptors.map((to) => ({ type: 'accept', from: id, to, number, value }))),
          say(({ id, number, value, own, promises }) => {
            const why = value === own ? '' : ', which an acceptor has accepted before, instead of its own';
            return `${id} has the promises of ${Object.keys(promises).join(', ')} and proposes "${value}" under ${number}${why}.`;
          }),
        ],
        on: {
          accepted: [
            { guard: and(['isOfThisRound', 'completesAcceptances']), target: 'done', actions: 'countAcceptance' },
            { guard: 'isOfThisRound', actions: 'countAcceptance' },
          ],
          nack: [
            { guard: and(['isOfThisRound', 'isOfAccept', 'isHopeless']), target: 'outbid', actions: 'countRefusal' },
            { guard: and(['isOfThisRound', 'isOfAccept']), actions: 'countRefusal' },
          ],
        },
        after: { backoff: { target: 'preparing', reenter: true } },
      },
      outbid: {
        description: 'A majority has promised a higher number to another proposer. Retrying at once could cause a livelock.',
        entry: say(({ id, number, highest }) => `${id} cannot reach a majority under ${number}: ${highest} was promised.`),
        after: { backoff: 'preparing' },
      },
      down: { tags: 'down', on: { restart: [{ guard: 'wasAsked', target: 'preparing' }, { target: 'idle' }] } },
      done: {
        entry: say(({ id, value, number }) => `${id} knows that "${value}" is chosen: a majority accepted it under ${number}.`),
      },
    },
  });
}
