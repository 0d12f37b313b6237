import type { AnyEventObject, AnyStateMachine, ContextFrom, EventFromLogic, SnapshotFrom } from 'xstate';
import { actionNamesOf } from './names.ts';
import type { Run } from './run.ts';
import type { Effect, Step } from './step.ts';

/** Checks one step. It fails by throwing or by returning `false`, and must be synchronous. */
export type Judge<M extends AnyStateMachine = AnyStateMachine> = (step: Step<M>, run: Run<M>) => unknown;

/** A check, or a function without parameters that creates one for each run, so that the check can keep variables. */
export type Invariant<M extends AnyStateMachine = AnyStateMachine> = (step: Step<M>, run: Run<M>) => boolean | void | Judge<M>;

/** A name in `setup({ actors })`, or the id of the state that invokes inline logic. Any string if the machine declares no actors. */
export type ActorName<M extends AnyStateMachine> = M extends { provide(implementations: { actors?: infer Actors }): unknown }
  ? [keyof NonNullable<Actors>] extends [never]
    ? string
    : Extract<keyof NonNullable<Actors>, string> | `${string}.${string}`
  : string;

/** The payload is not checked, so that a model can send malformed events. */
type ModelEvent<M extends AnyStateMachine> = AnyEventObject & { readonly type: EventFromLogic<M>['type'] | `xstate.${string}` };

/** The values to try for an actor: a list, or a function that computes one from the started actor and the run so far. */
type Tries<M extends AnyStateMachine> = readonly unknown[] | ((effect: Effect, run: Run<M>) => readonly unknown[]);

/** Describes the machine's environment and what to check. Every option is optional. */
export interface ModelOptions<M extends AnyStateMachine = AnyStateMachine> {
  /** The machine inputs to try. The search starts once from each. */
  readonly inputs?: readonly unknown[];
  /**
   * Events to send, with payloads. With a list, each event type that it omits is also sent without a payload. A function returns all events
   * that may be sent in the current state.
   */
  readonly events?: readonly ModelEvent<M>[] | ((run: Run<M>) => readonly ModelEvent<M>[]);
  /**
   * The outputs to try for each actor, keyed by its name in `setup({ actors })` or else its id. Default: `[undefined]`. Use `[]` for an
   * actor that never completes.
   */
  readonly answers?: { readonly [Name in ActorName<M>]?: Tries<M> };
  /** The errors to try for each actor, keyed like `answers`. Default: one `Error`. Use `[]` for an actor that never fails. */
  readonly failures?: { readonly [Name in ActorName<M>]?: Tries<M> };
  /** Properties that must hold in every run. Each key is the name of a test. */
  readonly invariants?: Readonly<Record<string, Invariant<M>>>;
  /** As `invariants`, but a falsy result fails only a check that also returns `true`. If both are given, both are checked. */
  readonly laws?: Readonly<Record<string, Invariant<M>>>;
  /** Custom actions to execute, by name (of the function, if inline), or `true` for all. By default they are only recorded. */
  readonly runActions?: boolean | readonly string[];
  /** Leaf states, as `parent.child`, in which the machine may wait indefinitely. Default: any state that accepts an event. */
  readonly rests?: readonly string[];
  /** Leaf states, as `parent.child`, in which the machine may finish. Default: every final state. */
  readonly ends?: readonly string[];
  /** Returns the ids of the spawned actors that must be running now. By default spawned actors are not checked. */
  readonly spawned?: (run: Run<M>) => readonly string[];
  /** Names of long-running actors whose result no state waits for. They do not keep a state from being a dead end. */
  readonly goesOn?: readonly ActorName<M>[];
  /** Transitions that cannot be taken, by name, each with the reason. */
  readonly impossible?: Readonly<Record<string, string>>;
  /** Whether a step reports a failure. If this is set, each actor failure and timeout must be reported or listed in `silent`. */
  readonly tells?: (step: Step<M>) => boolean;
  /** Failures and timeouts that are deliberately not reported, by transition name, each with the reason. */
  readonly silent?: Readonly<Record<string, string>>;
  /** Merges states whose contexts have the same projection. By default the whole context distinguishes states. */
  readonly shape?: (context: ContextFrom<M>, snapshot: SnapshotFrom<M>) => unknown;
  /** Context fields that guards read but `shape` may omit, each with the reason. */
  readonly alike?: Readonly<Record<string, string>>;
  /** Keys of a state, which is expanded only if one of them is new. Replaces the default comparison and `shape`. */
  readonly novelty?: (run: Run<M>) => readonly string[];
  /** More states end the search, which is reported. With `shape` they also fail the tests. Default: 10,000. */
  readonly maxStates?: number;
  /** The longest path that the search follows, in moves. Default: 1,000. */
  readonly maxDepth?: number;
  /** How many relative timings of its timers a state is searched with. Further ones are merged. Default: 256, or 8 with `shape`. */
  readonly maxTimings?: number;
  /** Fail, instead of only reporting it, if the search merged or cut off anything. */
  readonly requireComplete?: boolean;
  /** Seeded random walks after the search. Default: 60 of 80 moves, and none after a complete search. */
  readonly walks?: { readonly count: number; readonly length: number };
  /** A snapshot file of what each transition does. Any difference fails the test, unless `isRenewed` is set, which rewrites the file. */
  readonly page?: PageOptions;
}

export interface PageOptions {
  readonly file: string;
  readonly isRenewed: boolean;
  /** The command that regenerates the file. */
  readonly by: string;
  /** Whether the page ends with the durations of the constant named delays, so that it also detects a change of one. Default: false. */
  readonly listsDelays?: boolean;
  /** Formats an event that the machine emits or sends to its parent. Return `null` for the default: its type and payload. */
  readonly sayEvent?: (event: AnyEventObject) => string | null;
}

/** A machine and the model of its environment. */
export interface Subject {
  readonly machine: AnyStateMachine;
  readonly options: ModelOptions;
}

const limits = ['maxStates', 'maxDepth', 'maxTimings'] as const;
const optionNames: readonly (keyof ModelOptions)[] = [
  ...limits,
  ...(['inputs', 'events', 'answers', 'failures', 'invariants', 'laws', 'runActions', 'rests', 'ends', 'spawned', 'goesOn'] as const),
  ...(['impossible', 'tells', 'silent', 'shape', 'alike', 'novelty', 'requireComplete', 'walks', 'page'] as const),
];

/** A function, a Map or a promise has no properties to check. */
const isTable = (value: unknown): boolean => /^\[object (?:Object|Module|Array)\]$/.test(Object.prototype.toString.call(value));

/** Throws a `TypeError` for options with which a check would pass without checking anything. */
export function subjectOf<M extends AnyStateMachine>(machine: M, given: ModelOptions<M>): Subject {
  const options = given as unknown as ModelOptions;
  if (typeof (machine as Partial<AnyStateMachine> | undefined)?.provide !== 'function') throw new TypeError('expected an XState 5 machine');
  const reject = (reason: string): never => {
    throw new TypeError(`${machine.id}: ${reason}`);
  };
  // One object may serve `describeStructure` too.
  for (const name of Object.keys(options).filter((key) => key !== 'waitsForEver' && key !== 'used'))
    if (!optionNames.some((known) => known === name)) reject(`unknown option "${name}"; use one of ${optionNames.toSorted().join(', ')}`);
  for (const name of limits) if (!((options[name] ?? 1) >= 1)) reject(`\`${name}\` must be at least 1`);
  if (options.inputs !== undefined && !(options.inputs.length > 0)) reject('`inputs` must be a list of at least one input');
  if (Array.isArray(options.events) && options.events.some((event: Partial<AnyEventObject> | null) => typeof event?.type !== 'string'))
    reject("`events` must list objects with a `type`, such as { type: 'OPEN' }");
  if (options.page !== undefined && typeof options.page.file !== 'string')
    reject('`page` must be an object with `file`, `isRenewed` and `by`');
  for (const name of ['laws', 'invariants', 'answers', 'failures'] as const)
    if (!isTable(options[name] ?? {})) reject(`\`${name}\` must be an object with one property for each name`);
  for (const group of [options.laws, options.invariants]) {
    for (const [name, invariant] of Object.entries(group ?? {}))
      if (typeof invariant !== 'function') reject(`the invariant "${name}" is not a function`);
  }
  for (const name of Object.keys(options.laws ?? {}))
    if (Object.hasOwn(options.invariants ?? {}, name)) reject(`"${name}" is in both \`laws\` and \`invariants\``);
  const unknown = findUnknownAction({ machine, options });
  if (unknown !== null) reject(unknown);
  return { machine, options };
}

/** An action that is not executed can make an invariant pass. Other unused names cannot, so the report only notes them. */
function findUnknownAction({ machine, options }: Subject): string | null {
  const selected = listOf(options.runActions);
  const known = selected.length === 0 ? null : actionNamesOf(machine);
  const unknown = selected.find((name) => known?.includes(name) === false);
  if (known === null || unknown === undefined) return null;
  const hint = known.length === 0 ? 'the machine has none' : `use one of ${known.toSorted().join(', ')}`;
  return `unknown action "${unknown}" in \`runActions\`; ${hint}`;
}

/** The names in an option. Untyped callers may pass a single name instead of a list. */
export function listOf(option: boolean | readonly string[] | undefined): readonly string[] {
  return typeof option === 'boolean' ? [] : [option ?? []].flat();
}
