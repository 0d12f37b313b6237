/**
 * Walks a statechart breadth first: from every state that is found, every event that there is (early, late, twice), every answer
 * and the failure of every actor that runs, every deadline. Each step is made on a live machine and judged; each transition is
 * counted. States are told apart by their value, the actors that run, and what `shape` keeps of the context.
 */
import assert from 'node:assert/strict';
import type { AnyStateMachine, ContextFrom } from 'xstate';
import { guardReadsOf, noted } from './hold.ts';
import { namesOf, type Move, type Step } from './run.ts';
import { say } from './say.ts';
import { nodesOf } from './transitions.ts';
import { Trial, type Failure, type Subject } from './trial.ts';
import { shorten } from './walk.ts';

export interface Exploration {
  readonly states: number;
  readonly steps: number;
  /** Whether it ended before all states were found. */
  readonly isCut: boolean;
  /** How often each transition was taken, those never taken included. */
  readonly taken: ReadonlyMap<string, number>;
  /** The first step that took a transition, on a shortest way to it. */
  readonly first: ReadonlyMap<string, Step>;
  readonly failures: readonly Failure[];
  /** Transitions that were taken because an actor failed or was not waited for any longer, and whether that was ever told. */
  readonly told: ReadonlyMap<string, boolean>;
  /** Fields of the context by which states were told apart. */
  readonly shapeReads: ReadonlySet<string>;
}

/** Each law is broken in many ways at once; a few tell enough. */
const mostFailures = 3;

/** Where no shape is given, states are told apart by what guards look at: again, until they have looked at nothing new. */
export function explore(subject: Subject): Exploration {
  for (;;) {
    const before = guardReadsOf(subject.machine).size;
    const exploration = exploreOnce(subject);
    if (subject.options.shape !== undefined || guardReadsOf(subject.machine).size === before) return exploration;
  }
}

function exploreOnce(subject: Subject): Exploration {
  const { machine, options } = subject;
  const mostStates = options.mostStates ?? (options.shape === undefined ? 500 : 6_000);
  const taken = new Map([...namesOf(machine).values()].map((name) => [name, 0]));
  const first = new Map<string, Step>();
  const failures = new Map<string, Failure[]>();
  const seen = new Set<string>();
  const shapeReads = new Set<string>();
  const told = new Map<string, boolean>();
  const invoking = new Set(nodesOf(machine).flatMap(({ id, invoke }) => (invoke.length > 0 ? [id] : [])));
  const queue: { readonly input: unknown; readonly path: readonly Move[] }[] = [];
  const guarded = [...guardReadsOf(machine)];
  const shape =
    options.shape ?? ((context: ContextFrom<AnyStateMachine>) => guarded.map((field) => (context as Record<string, unknown>)[field]));
  let states = 0;
  let steps = 0;
  let isCut = false;

  const visit = (trial: Trial, input: unknown, path: readonly Move[]): void => {
    if (trial.failure !== null) {
      const { law } = trial.failure;
      const known = failures.get(law) ?? [];
      if (known.length < mostFailures) failures.set(law, [...known, shorten(subject, input, trial.failure)]);
      return;
    }
    const { run } = trial;
    for (const name of run.last.taken) {
      taken.set(name, (taken.get(name) ?? 0) + 1);
      if (!first.has(name)) first.set(name, run.last);
    }
    const cause = run.last.taken[0];
    if (cause !== undefined && isFailure(run.last) && (run.last.move?.kind === 'fail' || invoking.has(cause.split(' ')[0] ?? '')))
      told.set(cause, told.get(cause) === true || options.tells?.(run.last) === true);
    const { value, context } = run.snapshot;
    const keys = options.novelty?.(run) ?? [
      say([value, run.running.map(({ id }) => id), shape(noted(context as object, shapeReads) as never, run.snapshot)]),
    ];
    const fresh = keys.filter((key) => !seen.has(key));
    if (fresh.length === 0) return;
    for (const key of fresh) seen.add(key);
    states += 1;
    isCut = states > mostStates;
    assert.ok(
      !isCut || options.shape === undefined,
      `${machine.id} has more than ${mostStates} states: reduce \`shape\` or raise \`mostStates\``,
    );
    queue.push({ input, path });
  };

  for (const input of options.inputs ?? [undefined]) {
    visit(new Trial(subject, input), input, []);
    steps += 1;
  }
  for (let node = queue.shift(); node !== undefined && !isCut; node = queue.shift()) {
    const { input, path } = node;
    let trial: Trial | null = Trial.of(subject, input, path);
    for (const move of trial.moves()) {
      if (isCut) break;
      trial ??= Trial.of(subject, input, path);
      const before = trial.run.snapshot;
      trial.make(move);
      steps += 1;
      // An event that nothing answers leaves all as it was: the next move can be made on the same run.
      const isIgnored = move.kind === 'event' && trial.run.snapshot === before && trial.run.last.taken.length === 0;
      if (trial.failure === null && isIgnored) continue;
      visit(trial, input, [...path, move]);
      trial = null;
    }
  }
  return { states, steps, isCut, taken, first, failures: [...failures.values()].flat(), told, shapeReads };
}

/** An actor failed, or was ended because it took too long. */
function isFailure({ move, stopped }: Step): boolean {
  return move?.kind === 'fail' || (move?.kind === 'wait' && stopped.length > 0);
}
