/** The states that a machine has recently passed, including transient ones. */
import { keyOf } from '../../chart/tree.ts';
import type { MachineDefinition, SessionId, StateDefinition } from '../../feed-format.ts';
import type { Store } from './store.ts';
import { activeStates } from './waiting.ts';

/** A state leaves the trail this long after it was left. */
const trailMs = 60_000;
const maxStates = 24;
/** Bounds the work for a machine that changes its state very often. */
const maxVisits = 200;

export interface Trail {
  /** Leaf states, in the order of their latest entry. A state that has been active all along is not among them. */
  readonly states: readonly StateDefinition[];
  /** The keys of the transitions that were taken on the way, the latest first. */
  readonly transitions: readonly string[];
}

export function trailOf(store: Store, id: SessionId, definition: MachineDefinition, position: number, nowMs: number): Trail {
  const values: StateDefinition[][] = [];
  const transitions = new Set<string>();
  for (const visit of store.visits(id, position)) {
    values.unshift(activeStates(definition, visit.value).filter(({ states }) => states.length === 0));
    if (visit.atMs < nowMs - trailMs || values.length === maxVisits) break;
    for (const taken of store.lastMoved(id, visit.position)?.taken ?? []) transitions.add(keyOf(taken.source, taken));
  }
  const entries = values.flatMap((leaves, index) =>
    leaves.filter((leaf) => (index === 0 ? values.some((later) => !later.includes(leaf)) : values[index - 1]?.includes(leaf) === false)),
  );
  // A state is listed once, so that a polling loop does not push out what happened before it.
  return { states: [...new Set(entries.toReversed())].slice(0, maxStates).toReversed(), transitions: [...transitions] };
}
