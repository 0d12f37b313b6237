/** Enumerates the moves of the environment: events, actor results, actor failures and timers. */
import type { AnyEventObject } from 'xstate';
import { isAnonymous } from './internals.ts';
import type { Subject } from './options.ts';
import { failure, type Child, type Run } from './run.ts';
import type { Move } from './step.ts';
import { eventTypesOf, isUnnamed, nodesOf } from './transitions.ts';

const fixedEvents = new WeakMap<Subject, readonly AnyEventObject[]>();

export function eventsFor(subject: Subject, run: Run): readonly AnyEventObject[] {
  const { machine, options } = subject;
  if (typeof options.events === 'function') return options.events(run);
  const known = fixedEvents.get(subject);
  if (known !== undefined) return known;
  const given = options.events ?? [];
  const bare = eventTypesOf(machine).filter((type) => !given.some((event) => event.type === type));
  const routes = nodesOf(machine).flatMap(({ id, config }) => ('route' in config ? [{ type: 'xstate.route', to: `#${id}` }] : []));
  const events = [...given, ...bare.map((type) => ({ type })), ...routes];
  fixedEvents.set(subject, events);
  return events;
}

/** Whether a move carries an event or an error that the model does not give. */
export function isDefault({ options }: Subject, move: Move): boolean {
  const events = options.events ?? [];
  if (move.kind === 'event') return typeof events !== 'function' && !events.includes(move.event);
  return move.kind === 'fail' && !('error' in move);
}

export function eventMoves(subject: Subject, run: Run): readonly Move[] {
  return eventsFor(subject, run).map((event) => ({ kind: 'event', event }));
}

/** No handler can name an actor without an id, so it fails only if `failures` lists it or a wildcard would handle the error. */
export function isAssumedReliable({ options }: Subject, run: Run, { actor, effect }: Child): boolean {
  if (!isAnonymous(actor) || options.failures?.[effect.slot] !== undefined) return false;
  const wildcards = ['*', 'xstate.*', 'xstate.error.*', 'xstate.error.actor.*'];
  return !run.snapshot._nodes.some(({ transitions }) => wildcards.some((type) => transitions.has(type)));
}

/** Every result and every failure of every running actor. */
export function actorMoves(subject: Subject, run: Run): readonly Move[] {
  const { answers, failures } = subject.options;
  const running = run.checkpoint.children.filter(({ state }) => state === 'running');
  return running.flatMap((child, k): Move[] => {
    const { id, slot } = child.effect;
    const tries = (given: typeof answers, otherwise: readonly unknown[]): readonly unknown[] => {
      const own = given?.[slot] ?? otherwise;
      const list: unknown = typeof own === 'function' ? own(child.effect, run) : own;
      if (!Array.isArray(list)) throw new TypeError(`the answers and failures of ${slot} must be lists`);
      return list;
    };
    const nth = running.slice(0, k).filter(({ effect }) => effect.id === id).length;
    const actor = { id, ...((isUnnamed(id) || isAnonymous(child.actor)) && { slot }), ...(nth > 0 && { nth }) };
    const errors = tries(failures, isAssumedReliable(subject, run, child) ? [] : [failure]);
    return [
      ...tries(answers, [undefined]).map((output): Move => ({ kind: 'answer', ...actor, output })),
      ...errors.map((error): Move => ({ kind: 'fail', ...actor, ...(error !== failure && { error }) })),
    ];
  });
}

/** Every move that needs no change to the timing of earlier ones. A `wait` may fire several timers. */
export function allMoves(subject: Subject, run: Run): readonly Move[] {
  if (run.snapshot.status !== 'active') return [];
  return [...actorMoves(subject, run), ...run.pending.map((eventType): Move => ({ kind: 'wait', eventType })), ...eventMoves(subject, run)];
}
