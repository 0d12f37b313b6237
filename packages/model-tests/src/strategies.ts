/** The search strategies that a check combines. */
import { guardReadsOf, noted } from './hold.ts';
import type { Subject } from './options.ts';
import type { Strategy } from './search.ts';
import { exactKey, mergedKey } from './state-key.ts';

/** Compares the full state, so that no two different states are merged. */
export function exactStates({ options }: Subject): Strategy {
  const { maxStates = 10_000, maxDepth = 1_000, maxTimings = 256 } = options;
  return { keys: (run) => [exactKey(run)], isMerging: false, maxStates, maxDepth, maxTimings };
}

/** The strategy that the options select. `shapeReads` collects the context fields that `shape` reads. */
export function configured(subject: Subject, shapeReads = new Set<string>()): Strategy {
  const { shape, novelty } = subject.options;
  const exact = exactStates(subject);
  if (novelty !== undefined) return { ...exact, keys: novelty, isMerging: true, maxTimings: 0 };
  if (shape === undefined) return exact;
  return {
    ...exact,
    keys: (run) => [mergedKey(run, shape(noted(run.snapshot.context as object, shapeReads) as never, run.snapshot))],
    isMerging: true,
    maxTimings: subject.options.maxTimings ?? 8,
  };
}

/** Compares only the context fields that guards have read. This reaches deeper than an exact search that an unbounded field cut off. */
export function guardedFields(subject: Subject): Strategy {
  const fields = [...guardReadsOf(subject.machine)];
  const exact = exactStates(subject);
  const project = (context: Record<string, unknown>): unknown => fields.map((field) => context[field]);
  return {
    ...exact,
    keys: (run) => [mergedKey(run, project(run.snapshot.context as Record<string, unknown>))],
    maxStates: Math.min(exact.maxStates, 500),
    maxTimings: 2,
  };
}

/** Treats every path as a state of its own, for invariants that depend on the past. */
export function everyPath(subject: Subject): Strategy {
  const exact = exactStates(subject);
  return { ...exact, keys: null, maxDepth: Math.min(exact.maxDepth, 200) };
}
