/** Lets REGENT_BENCH_PARTS select among the parts of a benchmark. */
import assert from 'node:assert/strict';

/** The comma-separated names of the parts to run, or `all`. */
export const requestedParts: string | undefined = process.env['REGENT_BENCH_PARTS'];

/** Returns the parts that the list names, in the benchmark's own order. */
export function selectParts<Part>(parts: ReadonlyMap<string, Part>, list = requestedParts ?? 'all'): readonly Part[] {
  const known = [...parts.keys()];
  const names = list === 'all' ? known : list.split(',');
  assert.ok(
    names.every((name) => parts.has(name)),
    `REGENT_BENCH_PARTS takes ${known.join(',')} or all`,
  );
  return [...parts].filter(([name]) => names.includes(name)).map(([, part]) => part);
}
