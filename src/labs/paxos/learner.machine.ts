/** A Paxos learner. It learns a value once a majority of the acceptors has accepted the same proposal, and notifies the clients. */
import { and, assign, setup } from 'xstate';
import { messageOf, outputsOf, speech, withNode } from '../engine/node.ts';
import type { PaxosEvent } from './messages.ts';
import { majorityOf } from './rules.ts';

export interface LearnerContext {
  readonly id: string;
  readonly acceptors: number;
  readonly clients: readonly string[];
  /** The acceptors that have accepted, by proposal number. */
  readonly heard: Readonly<Record<number, readonly string[]>>;
  /** The distinct values that it has learned. A second one violates Agreement. */
  readonly learned: readonly string[];
}

const { send, say } = outputsOf<LearnerContext, PaxosEvent>();

function heardWith({ heard }: LearnerContext, event: PaxosEvent): LearnerContext['heard'] {
  const { from, number } = messageOf(event, 'accepted');
  return { ...heard, [number]: withNode(heard[number] ?? [], from) };
}

export const learnerMachine = setup({
  types: {
    context: {} as LearnerContext,
    events: {} as PaxosEvent,
    input: {} as Pick<LearnerContext, 'id' | 'acceptors' | 'clients'>,
  },
  actions: {
    ...speech,
    forget: assign(() => ({ heard: {}, learned: [] })),
    hear: assign(({ context, event }) => ({ heard: heardWith(context, event) })),
    learn: assign(({ context, event }) => ({ learned: [...context.learned, messageOf(event, 'accepted').value] })),
  },
  guards: {
    isMajority: ({ context, event }) =>
      (heardWith(context, event)[messageOf(event, 'accepted').number]?.length ?? 0) >= majorityOf(context.acceptors),
    isNews: ({ context, event }) => !context.learned.includes(messageOf(event, 'accepted').value),
  },
}).createMachine({
  id: 'learner',
  context: ({ input }) => ({ ...input, heard: {}, learned: [] }),
  initial: 'learning',
  on: {
    crash: { target: '.down', actions: ['forget', say(({ id }) => `${id} crashes and loses its state.`)] },
    accepted: [
      {
        guard: and(['isMajority', 'isNews']),
        target: '.learned',
        actions: [
          'hear',
          'learn',
          send(({ id, clients }, event) => {
            const { value } = messageOf(event, 'accepted');
            return clients.map((to) => ({ type: 'learned', from: id, to, value }));
          }),
          say(({ id, heard }, event) => {
            const { number, value } = messageOf(event, 'accepted');
            return `${id} learns "${value}": ${heard[number]?.join(' and ')} accepted it under ${number}.`;
          }),
        ],
      },
      { actions: 'hear' },
    ],
  },
  states: {
    learning: {},
    learned: {},
    // The empty `accepted` transition overrides the root's, so that a crashed learner drops messages.
    down: { tags: 'down', on: { accepted: {}, restart: 'learning' } },
  },
});
