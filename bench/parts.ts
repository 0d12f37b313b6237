/** Lets REGENT_BENCH_PARTS select among the parts of a benchmark. */
import assert from 'node:assert/strict';

/** Returns the parts that the comma-separated list names, or all of them if there is no list. */
export function selectParts<Part>(parts: ReadonlyMap<string, Part>, list = process.env['REGENT_BENCH_PARTS']): readonly Part[] {
  const known = [...parts.keys()];
  return (list?.split(',') ?? known).map((name) => parts.get(name) ?? assert.fail(`REGENT_BENCH_PARTS takes ${known.join(',')}`));
}
