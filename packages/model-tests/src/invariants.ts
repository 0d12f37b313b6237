/** Normalizes the user's invariants, which are checks or factories of checks, to monitors. */
import { types } from 'node:util';
import type { Judge, ModelOptions } from './options.ts';
import { show } from './say.ts';
import { isObject } from './values.ts';

export interface Monitor {
  readonly name: string;
  /** Creates the check for one run. */
  readonly create: () => Judge;
  /** Whether that check may keep variables between steps. */
  readonly isStateful: boolean;
}

/** Names of checks in `laws`, by what they have returned so far. */
export interface LawResults {
  /** They have returned `true`. */
  readonly predicates: Set<string>;
  /** They have returned a falsy value that was ignored. */
  readonly ignored: Set<string>;
}

export function monitorsOf({ laws = {}, invariants = {} }: ModelOptions, results: LawResults): readonly Monitor[] {
  return [...Object.entries(laws).map((law) => lenient(monitorOf(law), results)), ...Object.entries(invariants).map(monitorOf)];
}

function monitorOf([name, invariant]: readonly [string, Judge]): Monitor {
  const create = invariant as () => Judge;
  const check = invariant.length === 0 ? tryFactory(create) : null;
  if (check === null) return { name, create: () => invariant, isStateful: false };
  // A factory whose whole body is the check, `() => (step) => …`, has no place for variables.
  const isBare = /^\(\s*\)[^=]*=>\s*$/.test(String(create).replace(String(check), ''));
  return { name, create, isStateful: !isBare && create() !== check };
}

/**
 * 0.1.0 ignored the result of a check in `laws`, so `condition && assert(…)` must keep passing. That form never returns `true`, so a
 * falsy result counts only for a check that does. `null` always passes.
 */
function lenient(monitor: Monitor, { predicates, ignored }: LawResults): Monitor {
  const create = (): Judge => {
    const check = monitor.create();
    return (...given) => {
      const result = check(...given) ?? undefined;
      if (result === true) predicates.add(monitor.name);
      if (result || result === undefined || predicates.has(monitor.name)) return result;
      ignored.add(monitor.name);
      return undefined;
    };
  };
  return { ...monitor, create };
}

/**
 * Returns the check that a factory creates, or `null` if the function is itself a check. An error recurs on the first step and is reported
 * there.
 */
function tryFactory(create: () => unknown): Judge | null {
  try {
    const result = create();
    if (isPromise(result)) result.then(undefined, () => {});
    return typeof result === 'function' ? (result as Judge) : null;
  } catch {
    return null;
  }
}

export const isPromise = (value: unknown): value is PromiseLike<unknown> =>
  isObject(value) && typeof (value as Partial<PromiseLike<unknown>>).then === 'function';

/** Why a check's return value is a failure; `null` if it is none. Other truthy values pass, since assertion libraries return them. */
export function judgeResult(result: unknown): string | null {
  if (result === undefined || result === true) return null;
  if (result === false) return 'the invariant returned false';
  if (isPromise(result)) {
    result.then(undefined, () => {});
    return 'the invariant returned a promise, but must be synchronous';
  }
  const isMistake =
    !result || ['string', 'function'].includes(typeof result) || types.isNativeError(result) || types.isGeneratorObject(result);
  return isMistake ? `the invariant returned ${show(result)}; return a boolean, or throw` : null;
}
