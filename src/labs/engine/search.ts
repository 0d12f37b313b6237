/**
 * Exhaustive breadth-first search of a small instance: all message orders, losses, duplications, crashes and timers within its bounds.
 *
 * The network is a set: a sent message may be delivered at any time, repeatedly or never. That models loss, delay and duplication with
 * fewer states than a multiset, as in Lamport's specification of Paxos. A node's reaction depends only on its state and the event, so each
 * one is computed once by the node's statechart and cached.
 *
 * With `isOnce`, which models connections, a message arrives at most once: late, out of order or never.
 */
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import type { Lab } from './lab.ts';
import { begin, everyNode, react, runningTimers, type ExternalEvent, type Message, type Move, type World } from './world.ts';

/** A protocol with bounds that make its state space small enough to explore completely. */
export interface Instance<Ghost = unknown> {
  readonly lab: Lab<Ghost>;
  /** States outside the bounds are checked but not expanded. */
  readonly isWithin: (world: World) => boolean;
  /** Selects messages that no invariant depends on. They are dropped when sent, which reduces the number of states. */
  readonly isLost?: (message: Message) => boolean;
  /** Whether messages are delivered at most once, as over a connection. */
  readonly isOnce?: boolean;
  /** Selects messages whose delay is irrelevant. They arrive in the step that sends them, which reduces the number of states. */
  readonly isPrompt?: (message: Message) => boolean;
  /** Selects in-flight messages that can no longer affect any invariant. They are discarded. */
  readonly isStale?: (message: Message, world: World) => boolean;
  /** The search stops after this many states. */
  readonly mostStates?: number;
}

/** A move in the search. Unlike `Move`, it identifies a message by content instead of by envelope id. */
export type Step = { readonly kind: 'deliver'; readonly message: Message } | Extract<Move, { kind: 'timer' }> | ExternalEvent;

export interface Counterexample {
  readonly property: string;
  readonly sentence: string;
  /** A shortest sequence of steps that violates the invariant. */
  readonly steps: readonly Step[];
}

export interface Found {
  /** Number of distinct states. A state beyond the instance's bounds is counted, but its successors are not explored. */
  readonly states: number;
  /** Number of transitions tried, including those that led to known states. */
  readonly steps: number;
  /** The greatest distance of a state from the initial one, in steps. */
  readonly depth: number;
  readonly isComplete: boolean;
  readonly counterexample: Counterexample | null;
}

interface NodeState {
  readonly snapshot: AnyMachineSnapshot;
  readonly timers: readonly (readonly [timer: string, eventType: string])[];
  /** Cached reactions, by event key. */
  readonly reactions: Map<string, { readonly next: number; readonly sent: readonly number[] }>;
}

interface State {
  /** The interned state of each node, in the order of `lab.nodes`. */
  readonly nodes: readonly number[];
  /** The interned messages in the network, in ascending order. */
  readonly sent: readonly number[];
  readonly ghost: unknown;
  readonly cameFrom: State | null;
  /** The step that led here, followed by the prompt deliveries that it caused. */
  readonly by: readonly Step[];
  readonly depth: number;
}

/** Interns values: equal keys get the same small integer. */
class Interner<T> {
  readonly #numbers = new Map<string, number>();
  readonly values: T[] = [];

  of(key: string, make: () => T): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    this.values.push(make());
    this.#numbers.set(key, this.values.length - 1);
    return this.values.length - 1;
  }

  at(number: number): T {
    const value = this.values[number];
    if (value === undefined) throw new RangeError(`nothing has the number ${number}`);
    return value;
  }
}

const ascending = (numbers: readonly number[]): readonly number[] => numbers.toSorted((a, b) => a - b);

const merged = (sent: readonly number[], more: readonly number[]): readonly number[] => {
  const fresh = more.filter((number) => !sent.includes(number));
  return fresh.length === 0 ? sent : ascending([...new Set([...sent, ...fresh])]);
};

const without = (sent: readonly number[], number: number): readonly number[] => {
  const place = sent.indexOf(number);
  return place === -1 ? sent : sent.toSpliced(place, 1);
};

/** Searches until an invariant is violated, the bounded state space is exhausted, or `mostStates` is reached. */
export function search<Ghost>(instance: Instance<Ghost>): Found {
  const { lab, isWithin, isLost = () => false, isOnce = false, isPrompt, isStale, mostStates = 5_000_000 } = instance;
  const states = new Interner<NodeState>();
  const messages = new Interner<Message>();
  const stateOf = (snapshot: AnyMachineSnapshot): number =>
    states.of(JSON.stringify([snapshot.value, snapshot.context]), () => ({
      snapshot,
      timers: [...runningTimers(snapshot)],
      reactions: new Map(),
    }));
  const sentOf = (sent: readonly Message[]): readonly number[] =>
    sent.filter((message) => !isLost(message)).map((message) => messages.of(JSON.stringify(message), () => message));
  const worldOf = ({ nodes, sent }: State): World => ({
    nodes: Object.fromEntries(lab.nodes.map(({ id }, k) => [id, states.at(nodes[k] ?? -1).snapshot])),
    flying: sent.map((number) => ({ id: number, message: messages.at(number) })),
    nextEnvelope: messages.values.length,
  });
  const reactionTo = (k: number, number: number, key: string, event: EventObject) => {
    const { reactions, snapshot } = states.at(number);
    const known = reactions.get(key);
    if (known !== undefined) return known;
    const node = lab.nodes[k];
    if (node === undefined) throw new RangeError(`there is no node ${k}`);
    const reaction = react(node, snapshot, event);
    const computed = { next: stateOf(reaction.snapshot), sent: sentOf(reaction.messages) };
    reactions.set(key, computed);
    return computed;
  };
  const all = lab.nodes.map((_, k) => k);
  const places = new Map(lab.nodes.map(({ id }, k) => [id, [k]]));
  const placesOf = (node: string): readonly number[] => {
    const found = node === everyNode ? all : places.get(node);
    if (found === undefined) throw new RangeError(`there is no node ${node}`);
    return found;
  };

  const seen = new Set<string>();
  const keyOf = (nodes: readonly number[], sent: readonly number[], ghost: unknown): string =>
    `${nodes.join()}|${sent.join()}|${JSON.stringify(ghost)}`;
  const first = lab.nodes.map((node) => begin(node));
  const start: State = {
    nodes: first.map(({ snapshot }) => stateOf(snapshot)),
    sent: merged([], sentOf(first.flatMap((reaction) => reaction.messages))),
    ghost: lab.ghost,
    cameFrom: null,
    by: [],
    depth: 0,
  };
  seen.add(keyOf(start.nodes, start.sent, start.ghost));

  let steps = 0;
  let depth = 0;
  let counterexample: Counterexample | null = null;
  let queue: State[] = [start];

  /**
   * Applies one step to `state`, checks the successor if it is new, and adds it to `found` if it is within the bounds.
   *
   * @param key identifies the event in the reaction cache; for a message it is the interned number
   */
  const take = (
    state: State,
    before: World,
    places: readonly number[],
    step: Step,
    key: string,
    event: EventObject,
    found: State[],
  ): void => {
    steps += 1;
    let { nodes } = state;
    let sent = isOnce && step.kind === 'deliver' ? without(state.sent, Number(key)) : state.sent;
    const by = [step];
    const happen = (k: number, what: string, happening: EventObject): void => {
      const reaction = reactionTo(k, nodes[k] ?? -1, what, happening);
      if (reaction.next !== nodes[k]) nodes = nodes.with(k, reaction.next);
      const prompt = isPrompt === undefined ? [] : reaction.sent.filter((number) => isPrompt(messages.at(number)));
      const others = prompt.length === 0 ? reaction.sent : reaction.sent.filter((number) => !prompt.includes(number));
      if (others.length > 0) sent = isOnce ? ascending([...sent, ...others]) : merged(sent, others);
      for (const number of prompt) {
        const message = messages.at(number);
        by.push({ kind: 'deliver', message });
        for (const receiver of placesOf(message.to)) happen(receiver, String(number), message);
      }
    };
    for (const k of places) happen(k, key, event);
    // A step that changes no node and no message cannot change the ghost either.
    if (nodes === state.nodes && sent === state.sent) return;
    let reached: State = { nodes, sent, ghost: state.ghost, cameFrom: state, by, depth: state.depth + 1 };
    let after = worldOf(reached);
    const left = isStale === undefined ? sent : sent.filter((number) => !isStale(messages.at(number), after));
    if (left.length < sent.length) {
      reached = { ...reached, sent: left };
      after = worldOf(reached);
    }
    const ghost = lab.remember(state.ghost as Ghost, before, after);
    const keyed = keyOf(nodes, left, ghost);
    if (seen.has(keyed)) return;
    seen.add(keyed);
    const remembered = { ...reached, ghost };
    depth = remembered.depth;
    for (const { name, broken } of lab.properties) {
      const sentence = broken(before, after, ghost);
      if (sentence !== null) counterexample ??= { property: name, sentence, steps: stepsTo(remembered) };
    }
    if (isWithin(after)) found.push(remembered);
  };

  while (queue.length > 0 && counterexample === null && seen.size < mostStates) {
    const found: State[] = [];
    for (const state of queue) {
      const before = worldOf(state);
      for (const number of state.sent) {
        const message = messages.at(number);
        take(state, before, placesOf(message.to), { kind: 'deliver', message }, String(number), message, found);
      }
      for (const [k, { id }] of lab.nodes.entries()) {
        for (const [timer, type] of states.at(state.nodes[k] ?? -1).timers) {
          take(state, before, [k], { kind: 'timer', node: id, timer }, type, { type }, found);
        }
      }
      for (const move of lab.outside(before)) {
        take(state, before, placesOf(move.node), move, JSON.stringify(move.event), move.event, found);
      }
      if (counterexample !== null || seen.size >= mostStates) break;
    }
    queue = found;
  }
  return { states: seen.size, steps, depth, isComplete: counterexample === null && queue.length === 0, counterexample };
}

function stepsTo(state: State): readonly Step[] {
  const steps: Step[] = [];
  for (let at: State | null = state; at !== null; at = at.cameFrom) steps.unshift(...at.by);
  return steps;
}
