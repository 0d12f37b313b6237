/** The tests of one statechart, for any test runner. */
import assert from 'node:assert/strict';
import type { AnyStateMachine } from 'xstate';
import { explore, type Exploration } from './explore.ts';
import { guardReadsOf } from './hold.ts';
import type { ModelOptions } from './options.ts';
import { comparePage } from './page.ts';
import { sayPath } from './say.ts';
import { life, type Failure, type Subject } from './trial.ts';
import { walk } from './walk.ts';

export interface Case {
  /** A sentence that begins with the id of the statechart. */
  readonly name: string;
  /** Throws where it is not so; `tell` is given figures for those who want them. */
  readonly run: (tell: (line: string) => void) => void;
}

/** What `describeModel` makes tests of. */
export function modelCases<M extends AnyStateMachine>(machine: M, options: ModelOptions<M> = {}): readonly Case[] {
  const subject: Subject = { machine, options: options as unknown as ModelOptions };
  const { impossible = {}, silent = {}, alike = {} } = options;
  const search = once(() => withWalks(subject, explore(subject)));
  const cases: Case[] = [life, ...Object.keys(options.laws ?? {})].map((law) => ({
    name: law,
    run: () =>
      check(
        machine,
        search()
          .failures.filter((failed) => failed.law === law)
          .map(sayFailure),
      ),
  }));

  cases.push({
    name: 'every transition is taken',
    run: (tell) => {
      const { taken, states, steps, isCut } = search();
      const cut = isCut ? '; the search was cut off' : '';
      const extent = `${taken.size} transitions, ${states} states, ${steps} steps${cut}`;
      tell(`${machine.id}: ${extent}`);
      const never = [...taken].filter(([name, times]) => times === 0 && !(name in impossible)).map(([name]) => name);
      check(machine, never, `never taken in ${extent}; extend \`events\`, \`answers\` or \`shape\`, or list them in \`impossible\`:`);
      const possible = Object.keys(impossible).filter((name) => taken.get(name) !== 0);
      check(machine, possible, '`impossible` names transitions that are taken or do not exist:');
    },
  });

  if (options.tells !== undefined)
    cases.push({
      name: 'every failure and timeout is reported, or listed in `silent`',
      run: () => {
        const untold = [...search().told].filter(([, isTold]) => !isTold).map(([name]) => name);
        assert.deepEqual(
          untold.toSorted(),
          Object.keys(silent).toSorted(),
          'unreported failures: report them, or give a reason in `silent`',
        );
      },
    });

  // Two states in which a guard decides otherwise are two states: one that hides the other hides what comes after it.
  if (options.shape !== undefined && options.novelty === undefined)
    cases.push({
      name: '`shape` includes every field that a guard reads',
      run: () => {
        const { shapeReads } = search();
        const hidden = [...guardReadsOf(machine)].filter((field) => !shapeReads.has(field)).toSorted();
        assert.deepEqual(
          hidden,
          Object.keys(alike).toSorted(),
          'fields that guards read: add them to `shape`, or give a reason in `alike`',
        );
      },
    });

  if (options.page !== undefined)
    cases.push({
      name: 'every transition matches the snapshot in `page`',
      run: () => comparePage(subject, search()),
    });

  return cases.map(({ name, run }) => ({ name: `${machine.id}: ${name}`, run }));
}

/** All cases look at one search, made by the first of them that runs; where it cannot be made, each of them says why. */
function once<T>(make: () => T): () => T {
  let made: { readonly result: T } | { readonly error: unknown } | null = null;
  return () => {
    try {
      made ??= { result: make() };
    } catch (error) {
      made = { error };
    }
    if ('error' in made) throw made.error;
    return made.result;
  };
}

/** What long walks at random find beside it: a law may be broken only by what came before a state that is known. */
function withWalks(subject: Subject, exploration: Exploration): Exploration {
  const { count, length } = subject.options.walks ?? { count: 60, length: 80 };
  const failures = [...exploration.failures];
  for (let seed = 1; seed <= count; seed += 1) {
    const broken = walk(subject, seed, length, new Set(failures.map(({ law }) => law)));
    if (broken !== null) failures.push(broken);
  }
  return { ...exploration, failures };
}

/** Fails with these lines, if there are any. Its place is the statechart: one in our own code would tell people nothing. */
function check(machine: AnyStateMachine, faults: readonly string[], title = ''): void {
  if (faults.length === 0) return;
  const error = new Error([title, ...faults].join('\n    ').trim());
  error.stack = `${error.message}\n    at ${machine.id}`;
  throw error;
}

function sayFailure({ law, why, path }: Failure): string {
  const last = path.at(-1);
  const isBare =
    law === life &&
    /\b(undefined|null)\b/.test(why) &&
    ((last?.kind === 'answer' && last.output === undefined) || (last?.kind === 'event' && Object.keys(last.event).length === 1));
  const hint = isBare ? `\n  If that ${last?.kind} needs a payload, give it in \`${last?.kind}s\`.` : '';
  return `${why}\n  after\n    ${sayPath(path)}${hint}`;
}
