/**
 * A small distributed system: statechart nodes, and a network that delays, drops and duplicates messages. It has no clock and no
 * randomness; a scenario, the user or the search chooses every move. A world is immutable, and each move returns a new one.
 */
import { initialTransition, transition, type AnyActorLogic, type AnyMachineSnapshot, type AnyStateMachine, type EventObject } from 'xstate';

/** A message between nodes, which the receiver's statechart handles as an event. */
export interface Message extends EventObject {
  readonly from: string;
  readonly to: string;
}

/** A message in flight. */
export interface Envelope {
  readonly id: number;
  readonly message: Message;
}

export type Move =
  | { readonly kind: 'deliver'; readonly envelope: number }
  | { readonly kind: 'drop'; readonly envelope: number }
  | { readonly kind: 'duplicate'; readonly envelope: number }
  /** A delay of the node's statechart elapses. */
  | { readonly kind: 'timer'; readonly node: string; readonly timer: string }
  | ExternalEvent;

/** An external event, such as a client's command, a crash or a restart. Time passes through an event to `everyNode`. */
export type ExternalEvent = { readonly kind: 'event'; readonly node: string; readonly event: EventObject };

/** Addresses an event to all nodes. */
export const everyNode = 'all';

export interface World {
  readonly nodes: Readonly<Record<string, AnyMachineSnapshot>>;
  /** The messages in flight, in the order in which they were sent. */
  readonly flying: readonly Envelope[];
  /** The id of the next envelope. */
  readonly nextEnvelope: number;
}

export interface LabNode {
  readonly id: string;
  readonly machine: AnyStateMachine;
  readonly input: object;
}

/** The result of a move. */
export interface Made {
  readonly world: World;
  readonly sent: readonly Envelope[];
  /** The lines that the nodes logged. */
  readonly sentences: readonly string[];
}

/** A node's reaction to one event. It does not depend on the rest of the world, so it can be cached. */
export interface Reaction {
  readonly snapshot: AnyMachineSnapshot;
  readonly messages: readonly Message[];
  readonly sentences: readonly string[];
}

/** Thrown for a move that is not possible now, such as the delivery of a message that is not in flight. */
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

/** A node's initial state, and the messages that it sends on starting. */
export function begin({ machine, input }: LabNode): Reaction {
  return reactionOf(initialTransition(machine as AnyActorLogic, input) as unknown as [AnyMachineSnapshot, Action[]]);
}

/** Computes a node's transition for one event, without side effects. */
export function react({ machine }: LabNode, snapshot: AnyMachineSnapshot, event: EventObject): Reaction {
  return reactionOf(transition(machine as AnyActorLogic, snapshot, event) as unknown as [AnyMachineSnapshot, Action[]]);
}

/** The delays of a node's active states: maps each delay's name to the event type that fires it. */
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
