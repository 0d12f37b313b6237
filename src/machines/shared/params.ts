/** Typed access to the triggering event, and to context that the current state guarantees. */
import type { EventObject } from 'xstate';

/** The members of the union `Event` that have one of these types. */
export type EventOf<Event extends EventObject, Type extends Event['type']> = Extract<Event, { type: Type }>;

/** Refers to an action or guard and passes the triggering event as its params. The compiler rejects an event that it cannot handle. */
export const withEvent = <const Type extends string>(type: Type) => ({
  type,
  params: <Event>({ event }: { readonly event: Event }): Event => event,
});

/**
 * Returns a value that every path into the current state has set. The model tests take each of those paths.
 *
 * @throws if it is missing. That is a bug in the statechart: the daemon exits, and its supervisor restarts it.
 */
export function required<Value>(value: Value | null | undefined, name: string): Value {
  if (value === null || value === undefined) throw new Error(`a statechart reached a state that needs ${name}, but has none`);
  return value;
}
