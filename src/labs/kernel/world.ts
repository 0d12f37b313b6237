/**
 * A small distributed system: nodes that are statecharts, and a network that delays, loses and repeats messages. It has no clock and
 * no chance: one move after another is made by a scenario, by a person, or by the search over all of them. A world is a value; a move
 * makes another world, so that going back is keeping the old one.
 */
import { initialTransition, transition, type AnyActorLogic, type AnyMachineSnapshot, type AnyStateMachine, type EventObject } from 'xstate';

/** What one node tells another. A message is an event of the statechart that receives it. */
export interface Message extends EventObject {
  readonly from: string;
  readonly to: string;
}

/** A message on its way. */
export interface Envelope {
  readonly id: number;
  readonly message: Message;
}

export type Move =
  | { readonly kind: 'deliver'; readonly envelope: number }
  | { readonly kind: 'drop'; readonly envelope: number }
  | { readonly kind: 'duplicate'; readonly envelope: number }
  /** A delay of the node's statechart runs out. */
  | { readonly kind: 'timer'; readonly node: string; readonly timer: string }
  /** Something from outside: a client's command, a crash, a restart; or time that passes, for `everyNode` alike. */
  | { readonly kind: 'event'; readonly node: string; readonly event: EventObject };

/** In place of one node's name. */
export const everyNode = 'all';

export interface World {
  readonly nodes: Readonly<Record<string, AnyMachineSnapshot>>;
  /** In the order in which they were sent. */
  readonly flying: readonly Envelope[];
  /** Given to the next message. */
  readonly nextEnvelope: number;
}

export interface LabNode {
  readonly id: string;
  readonly machine: AnyStateMachine;
  readonly input: object;
}

/** What a move did. */
export interface Made {
  readonly world: World;
  readonly sent: readonly Envelope[];
  /** What the nodes say of it, in whole sentences. */
  readonly sentences: readonly string[];
}

/** A node's reaction to one event: nothing of the rest of the world is in it, so it can be remembered. */
export interface Reaction {
  readonly snapshot: AnyMachineSnapshot;
  readonly messages: readonly Message[];
  readonly sentences: readonly string[];
}

/** A move that the world does not allow, such as the delivery of a message that is not on its way. */
export class ImpossibleMove extends Error {
  override readonly name = 'ImpossibleMove';
}

interface Action {
  readonly type: string;
  readonly params?: unknown;
}

const reactionOf = ([snapshot, actions]: readonly [AnyMachineSnapshot, readonly Action[]]): Reaction => ({
  snapshot,
  messages: actions.flatMap(({ type, params }) => (type === 'send' ? (params as { messages: readonly Message[] }).messages : [])),
  sentences: actions.flatMap(({ type, params }) => (type === 'say' ? [(params as { sentence: string }).sentence] : [])),
});

/** How a node begins. */
export function begin({ machine, input }: LabNode): Reaction {
  return reactionOf(initialTransition(machine as AnyActorLogic, input) as unknown as [AnyMachineSnapshot, Action[]]);
}

/** What a node does with one event. */
export function react({ machine }: LabNode, snapshot: AnyMachineSnapshot, event: EventObject): Reaction {
  return reactionOf(transition(machine as AnyActorLogic, snapshot, event) as unknown as [AnyMachineSnapshot, Action[]]);
}

/** The delays that run in a node's present states, by the names that its statechart gives them, with the events that end them. */
export function runningTimers(snapshot: AnyMachineSnapshot): ReadonlyMap<string, string> {
  const timers = new Map<string, string>();
  for (const node of snapshot._nodes) for (const { delay, eventType } of node.after) timers.set(String(delay), eventType);
  return timers;
}

export function beginWorld(nodes: readonly LabNode[]): World {
  const world = { nodes: {}, flying: [], nextEnvelope: 1 };
  return nodes.reduce<World>((sofar, node) => settle(sofar, node.id, begin(node)).world, world);
}

/** @throws {ImpossibleMove} */
export function makeMove(nodes: readonly LabNode[], world: World, move: Move): Made {
  switch (move.kind) {
    case 'deliver': {
      const { message } = envelopeOf(world, move.envelope);
      return happen(nodes, without(world, move.envelope), message.to, message);
    }
    case 'drop':
      envelopeOf(world, move.envelope);
      return { world: without(world, move.envelope), sent: [], sentences: [] };
    case 'duplicate': {
      const copy = { id: world.nextEnvelope, message: envelopeOf(world, move.envelope).message };
      return { world: { ...world, flying: [...world.flying, copy], nextEnvelope: copy.id + 1 }, sent: [copy], sentences: [] };
    }
    case 'timer': {
      const type = runningTimers(snapshotOf(world, move.node)).get(move.timer);
      if (type === undefined) throw new ImpossibleMove(`${move.node} has no timer ${move.timer} that can expire now`);
      return happen(nodes, world, move.node, { type });
    }
    case 'event':
      return move.node === everyNode ? happenToAll(nodes, world, move.event) : happen(nodes, world, move.node, move.event);
  }
}

function happenToAll(nodes: readonly LabNode[], world: World, event: EventObject): Made {
  return nodes.reduce<Made>(
    (sofar, { id }) => {
      const made = happen(nodes, sofar.world, id, event);
      return { world: made.world, sent: [...sofar.sent, ...made.sent], sentences: [...sofar.sentences, ...made.sentences] };
    },
    { world, sent: [], sentences: [] },
  );
}

function happen(nodes: readonly LabNode[], world: World, id: string, event: EventObject): Made {
  const node = nodes.find((candidate) => candidate.id === id);
  if (node === undefined) throw new ImpossibleMove(`there is no node ${id}`);
  return settle(world, id, react(node, snapshotOf(world, id), event));
}

function settle(world: World, id: string, { snapshot, messages, sentences }: Reaction): Made {
  const sent = messages.map((message, k) => ({ id: world.nextEnvelope + k, message }));
  return {
    world: {
      nodes: { ...world.nodes, [id]: snapshot },
      flying: [...world.flying, ...sent],
      nextEnvelope: world.nextEnvelope + sent.length,
    },
    sent,
    sentences,
  };
}

function snapshotOf(world: World, id: string): AnyMachineSnapshot {
  const snapshot = world.nodes[id];
  if (snapshot === undefined) throw new ImpossibleMove(`there is no node ${id}`);
  return snapshot;
}

function envelopeOf(world: World, id: number): Envelope {
  const envelope = world.flying.find((candidate) => candidate.id === id);
  if (envelope === undefined) throw new ImpossibleMove(`no message ${id} is in flight`);
  return envelope;
}

function without(world: World, id: number): World {
  return { ...world, flying: world.flying.filter((envelope) => envelope.id !== id) };
}
