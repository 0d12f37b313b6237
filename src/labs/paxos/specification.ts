/**
 * This lab's acceptors with stateless proposers, as in Lamport's TLA+ specification (module Paxos of "The Paxos algorithm, or how to win a
 * Turing award"): what a proposer may send depends only on the messages sent so far. The search must reach the state count that is
 * published for that specification, which validates the search itself.
 */
import { setup, type EventObject } from 'xstate';
import type { Lab } from '../engine/lab.ts';
import { speech } from '../engine/node.ts';
import type { Instance } from '../engine/search.ts';
import type { Message, World } from '../engine/world.ts';
import { acceptor } from './acceptor.machine.ts';
import type { PaxosMessage } from './messages.ts';
import { majorityOf, valueToPropose, type Proposal } from './rules.ts';

const acceptors = ['acceptor 1', 'acceptor 2', 'acceptor 3'] as const;
const proposers = 'proposers';

/** Sends the messages that it is given. The lab's `outside` decides which ones are allowed. */
const anyProposer = setup({
  types: { events: {} as { readonly type: 'send'; readonly messages: readonly PaxosMessage[] } },
  actions: speech,
}).createMachine({
  id: 'proposers',
  on: { send: { actions: { type: 'send', params: ({ event }) => ({ messages: event.messages }) } } },
});

const toAll = (make: (to: string) => PaxosMessage): EventObject & { readonly messages: readonly PaxosMessage[] } => ({
  type: 'send',
  messages: acceptors.map(make),
});

/** All subsets of `ids` with exactly `size` elements. */
function quorums(ids: readonly string[], size: number): readonly (readonly string[])[] {
  if (size === 0) return [[]];
  return ids.flatMap((id, k) => quorums(ids.slice(k + 1), size - 1).map((rest) => [id, ...rest]));
}

/** The proposals that phase 2a allows: none if this number already has one, or else any that some majority's promises permit. */
function proposals(sent: readonly Message[], number: number, values: readonly string[]): readonly Proposal[] {
  const messages = sent as readonly PaxosMessage[];
  if (messages.some((message) => message.type === 'accept' && message.number === number)) return [];
  const promises = messages.filter((message) => message.type === 'promise').filter((promise) => promise.number === number);
  const allowed = quorums(acceptors, majorityOf(acceptors.length)).flatMap((quorum) => {
    const answers = quorum.map((id) => promises.find(({ from }) => from === id));
    if (answers.includes(undefined)) return [];
    const accepted = answers.map((answer) => answer?.accepted ?? null);
    return accepted.every((answer) => answer === null) ? values : [valueToPropose('', accepted)];
  });
  return [...new Set(allowed)].map((value) => ({ number, value }));
}

/** @param numbers the highest proposal number; they start at 1 */
export function specificationInstance(numbers: number, values: readonly string[]): Instance<null> {
  const machine = acceptor();
  const lab: Lab<null> = {
    nodes: [{ id: proposers, machine: anyProposer, input: {} }, ...acceptors.map((id) => ({ id, machine, input: { id, learners: [] } }))],
    properties: [],
    ghost: null,
    remember: () => null,
    table: () => [],
    label: ({ type, from, to }) => `${type} ${from} → ${to}`,
    outside: (world: World) => {
      const sent = world.flying.map(({ message }) => message);
      return Array.from({ length: numbers }, (_, k) => k + 1)
        .flatMap((number) => [
          toAll((to) => ({ type: 'prepare', from: proposers, to, number })),
          ...proposals(sent, number, values).map(({ value }) => toAll((to) => ({ type: 'accept', from: proposers, to, number, value }))),
        ])
        .map((event) => ({ kind: 'event', node: proposers, event }));
    },
  };
  return { lab, isWithin: () => true, isLost: ({ type }) => type === 'nack' };
}
