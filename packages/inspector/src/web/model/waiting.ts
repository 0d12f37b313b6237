/** Derives what an actor waits for and which transitions it can take, from its definition, state and timers. */
import type { StateWords } from '../../state-words.ts';
import type { ActorState, InvokeDefinition, MachineDefinition, StateDefinition, Timer, TransitionDefinition } from '../../feed-format.ts';
import { durationOf, sayActor } from '../../chart/graph.ts';
import { enabledIn } from './enabled.ts';
import { activePaths } from './values.ts';

export interface Possible {
  readonly state: StateDefinition;
  readonly transition: TransitionDefinition;
  /** The running timer that will trigger the transition, if any. */
  readonly timer: Timer | null;
  /** Whether the timer was estimated from the state's entry time, because the program does not report timers. */
  readonly isReckoned: boolean;
}

const pathsOf = new WeakMap<MachineDefinition, Map<string, StateDefinition>>();

/** The states of a machine by their paths; the root's is empty. */
function statesByPath(definition: MachineDefinition): Map<string, StateDefinition> {
  let paths = pathsOf.get(definition);
  if (paths === undefined) {
    paths = new Map();
    const walk = (state: StateDefinition, path: string): void => {
      paths?.set(path, state);
      for (const child of state.states) walk(child, path === '' ? child.key : `${path}.${child.key}`);
    };
    walk(definition.root, '');
    pathsOf.set(definition, paths);
  }
  return paths;
}

/** Returns the labels of the state at this path, or of its nearest labelled ancestor. */
export function wordsAt(definition: MachineDefinition | undefined, path: string): StateWords | undefined {
  if (definition === undefined) return undefined;
  const paths = statesByPath(definition);
  for (let at = path; ; at = at.slice(0, Math.max(0, at.lastIndexOf('.')))) {
    const words = paths.get(at)?.words;
    if (words !== undefined || at === '') return words;
  }
}

/** A status for display. */
export interface Standing {
  readonly tone: StateWords['tone'];
  /** A short label. */
  readonly word: string;
}

/** Returns a state's capitalized label and tone. Without labels, it uses the last part of the path. */
export function standingIn(words: StateWords | undefined, path: string): Standing {
  const name = words?.name ?? path.split('.').at(-1) ?? '';
  return { tone: words?.tone ?? 'idle', word: name.charAt(0).toUpperCase() + name.slice(1) };
}

/** Active states, the root first. */
export function activeStates(definition: MachineDefinition, value: unknown): StateDefinition[] {
  const paths = statesByPath(definition);
  return ['', ...activePaths(value)].flatMap((path) => paths.get(path) ?? []);
}

/**
 * Returns the transitions that the active states could take now, innermost first, as XState tries them.
 *
 * @param enteredMs returns when a state was entered, to estimate timers for programs that do not report them
 */
export function possibleNext(
  definition: MachineDefinition,
  { snapshot, timers }: ActorState,
  enteredMs?: (path: string) => number | null,
): Possible[] {
  if (snapshot.status !== 'active') return [];
  const running = Object.values(timers);
  const paths = statesByPath(definition);
  const timerOf = ({ kind, event, delay }: TransitionDefinition, path: string): Pick<Possible, 'timer' | 'isReckoned'> => {
    const known = kind === 'after' ? running.find(({ eventType }) => eventType === event) : undefined;
    const sinceMs = kind === 'after' && typeof delay === 'number' ? enteredMs?.(path) : undefined;
    if (known !== undefined || typeof sinceMs !== 'number' || typeof delay !== 'number') return { timer: known ?? null, isReckoned: false };
    return { timer: { id: event, eventType: event, delayMs: delay, dueMs: sinceMs + delay }, isReckoned: true };
  };
  const enabled = enabledIn(definition.root, new Set(activeStates(definition, snapshot.value).map(({ id }) => id)));
  return ['', ...activePaths(snapshot.value)].reverse().flatMap((path) => {
    const state = paths.get(path);
    return state === undefined
      ? []
      : state.transitions
          .filter((transition) => enabled.has(transition))
          .map((transition) => ({ state, transition, ...timerOf(transition, path) }));
  });
}

/** The actor's timer that expires next. */
export function nextTimerOf({ timers }: ActorState): Timer | null {
  return Object.values(timers).toSorted((one, other) => one.dueMs - other.dueMs)[0] ?? null;
}

/** Describes a transition's trigger, such as `after 60 s`. */
export function sayEvent({ kind, event, delay, invokeId = '' }: TransitionDefinition, invokes: readonly InvokeDefinition[]): string {
  switch (kind) {
    case 'always':
      return 'always';
    case 'after':
      return `after ${durationOf(delay)}`;
    case 'doneActor':
      return `${sayActor(invokeId, invokes)} is done`;
    case 'errorActor':
      return `${sayActor(invokeId, invokes)} failed`;
    case 'snapshotActor':
      return `${sayActor(invokeId, invokes)} changes`;
    case 'doneState':
      return 'on done';
    case 'event':
      return event === '*' ? 'any other event' : event;
  }
}

/** Display names for the internal event types of XState 5 and 4. */
const internalEventNames: readonly (readonly [pattern: RegExp, words: (...parts: string[]) => string])[] = [
  [/^xstate\.done\.(?:actor|state)\.(.*)$/, (id) => `${id} is done`],
  [/^done\.(?:invoke|state)\.(.*)$/, (id) => `${id} is done`],
  [/^xstate\.error\.actor\.(.*)$/, (id) => `${id} failed`],
  [/^error\.(?:platform|execution|communication)\.(.*)$/, (id) => `${id} failed`],
  [/^xstate\.snapshot\.(.*)$/, (id) => `${id} changed`],
  [/^xstate\.after\.([^.]+)\.(.*)$/, (delay, state) => `${durationOf(delay)} in ${state.split('.').at(-1) ?? ''}`],
  [/^xstate\.after\(([^)]*)\)#(.*)$/, (delay, state) => `${durationOf(delay)} in ${state.split('.').at(-1) ?? ''}`],
  [/^xstate\.init$/, () => 'start'],
  [/^xstate\.stop$/, () => 'stop'],
  [/^xstate\.promise\.resolve$/, () => 'resolved'],
  [/^xstate\.(?:promise\.reject|observable\.error)$/, () => 'rejected'],
  [/^xstate\.observable\.next$/, () => 'next value'],
  [/^xstate\.observable\.complete$/, () => 'completed'],
];

function statesOf(definitions: Iterable<MachineDefinition>): StateDefinition[] {
  return [...definitions].flatMap((definition) => [...statesByPath(definition).values()]);
}

/** The milliseconds of the delay that sends this event type, if the definitions agree on one. */
function delayMsOf(type: string, definitions: Iterable<MachineDefinition>): number | undefined {
  const states = statesOf(definitions);
  const [delay, ...others] = new Set(states.flatMap(({ transitions }) => transitions.find(({ event }) => event === type)?.delay ?? []));
  return typeof delay === 'number' && others.length === 0 ? delay : undefined;
}

/**
 * The display name of an event type. Only XState's internal types are translated.
 *
 * @param definitions supply the durations of named delays
 */
export function sayEventType(type: string, definitions?: ReadonlyMap<string, MachineDefinition>): string {
  const resolved = type.replace(/(?<=^xstate\.after\.)[^.\d][^.]*/, (name) => String(delayMsOf(type, definitions?.values() ?? []) ?? name));
  const named = (id: string): string =>
    sayActor(id) === id
      ? id
      : sayActor(
          id,
          statesOf(definitions?.values() ?? []).flatMap(({ invokes }) => invokes),
        );
  for (const [pattern, words] of internalEventNames) {
    const found = pattern.exec(resolved);
    if (found !== null) return words(...found.slice(1).map((part) => (/\.after\b/.test(type) ? part : named(part))));
  }
  return type;
}
