/** A run that is judged while it happens: by the law of every statechart, and by its own. */
import assert from 'node:assert/strict';
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import type { ModelOptions } from './options.ts';
import { Run, failure, type Move, type Step } from './run.ts';
import { say, sayMove } from './say.ts';
import { eventTypesOf, isUnnamed, leavesOf } from './transitions.ts';

/** A statechart with what is known of its surroundings. */
export interface Subject {
  readonly machine: AnyStateMachine;
  readonly options: ModelOptions;
}

export interface Failure {
  readonly law: string;
  readonly why: string;
  readonly path: readonly Move[];
}

/** The law of every statechart. */
export const life = 'never ends in an error, runs exactly the actors of its states, and never gets stuck';

export class Trial {
  /** What was broken first; after that nothing more is to be made of it. */
  failure: Failure | null = null;
  readonly #subject: Subject;
  readonly #laws: readonly { readonly law: string; readonly judge: (step: Step, run: Run) => void }[];
  readonly #path: Move[] = [];
  #run!: Run;

  constructor(subject: Subject, input: unknown) {
    this.#subject = subject;
    this.#laws = Object.entries(subject.options.laws ?? {}).map(([law, make]) => ({ law, judge: make() }));
    this.#try(life, () => {
      this.#run = new Run(subject.machine, input);
      judgeLife(subject, this.#run);
    });
    this.#judge();
  }

  /** The same path once more; only its end is judged by the law of life, because the way there was. */
  static of(subject: Subject, input: unknown, path: readonly Move[]): Trial {
    const trial = new Trial(subject, input);
    for (const [k, move] of path.entries()) if (trial.failure === null) trial.make(move, k < path.length - 1);
    return trial;
  }

  get run(): Run {
    return this.#run;
  }

  make(move: Move, isKnown = false): void {
    this.#path.push(move);
    this.#try(life, () => {
      this.#run.make(move);
      if (!isKnown) judgeLife(this.#subject, this.#run);
    });
    this.#judge();
  }

  /** Everything that can happen now. */
  moves(): readonly Move[] {
    return movesOf(this.#subject, this.#run);
  }

  #judge(): void {
    for (const { law, judge } of this.#laws) this.#try(law, () => judge(this.#run.last, this.#run));
  }

  #try(law: string, act: () => void): void {
    if (this.failure !== null) return;
    try {
      act();
    } catch (error) {
      const move = this.#path.at(-1);
      const message = error instanceof Error ? error.message : String(error);
      const why = error === failure && move?.kind === 'fail' ? `${sayMove(move)}, and no onError handles it` : message;
      this.failure = { law, why, path: [...this.#path] };
    }
  }
}

function judgeLife(subject: Subject, run: Run): void {
  const { options } = subject;
  const { snapshot } = run;
  const at = say(snapshot.value);
  const leaves = leavesOf(snapshot.value);
  if (snapshot.status === 'done') {
    assert.ok(options.ends === undefined || leaves.some((leaf) => options.ends?.includes(leaf)), `unexpected final state ${at}`);
    assert.equal(run.running.map(({ id }) => id).join(), '', 'an actor is still running in a final state');
    return;
  }
  assert.equal(snapshot.status, 'active');
  const invoked = snapshot._nodes.flatMap(({ invoke }) => invoke.map(({ id }) => id));
  const expected = new Set([...invoked, ...(options.spawned?.(run) ?? [])]);
  if (options.spawned !== undefined) for (const { id } of run.running) assert.ok(expected.has(id), `unexpected actor ${id} in ${at}`);
  for (const id of expected) {
    const latest = run.effects.findLast((effect) => effect.id === id);
    assert.ok(latest !== undefined && latest.state !== 'stopped', `${id} is not running in ${at}`);
  }
  if (run.pending.length > 0 || run.running.some(({ slot }) => options.goesOn?.includes(slot) !== true)) return;
  const mayRest =
    options.rests === undefined
      ? eventsFor(subject, run).some((event) => snapshot.can(event))
      : leaves.some((leaf) => options.rests?.includes(leaf));
  assert.ok(mayRest, `dead end in state ${at}`);
}

/** What may be said to it now. */
function eventsFor({ machine, options }: Subject, run: Run): readonly AnyEventObject[] {
  if (typeof options.events === 'function') return options.events(run);
  const given = options.events ?? [];
  const bare = eventTypesOf(machine).filter((type) => !given.some((event) => event.type === type));
  return [...given, ...bare.map((type) => ({ type }))];
}

function movesOf(subject: Subject, run: Run): readonly Move[] {
  if (run.snapshot.status !== 'active') return [];
  const { answers, failures } = subject.options;
  return [
    ...run.running.flatMap((effect): Move[] => {
      const { id, slot } = effect;
      const tries = (given: typeof answers, otherwise: unknown): readonly unknown[] => {
        const own = given?.[slot] ?? [otherwise];
        return typeof own === 'function' ? own(effect, run) : own;
      };
      const actor = isUnnamed(id) ? { id, slot } : { id };
      return [
        ...tries(answers, undefined).map((output): Move => ({ kind: 'answer', ...actor, output })),
        ...tries(failures, failure).map((error): Move => ({ kind: 'fail', ...actor, ...(error !== failure && { error }) })),
      ];
    }),
    ...run.pending.map((eventType): Move => ({ kind: 'wait', eventType })),
    ...eventsFor(subject, run).map((event): Move => ({ kind: 'event', event })),
  ];
}
