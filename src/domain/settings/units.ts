/** Quantities with a unit, such as `2G` or `1h30m`. */

const msPerUnit: readonly (readonly [RegExp, number])[] = [
  [/^(ms|msec|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
];

/** Milliseconds of a duration such as `250ms`, `1.5s` or `1h30m`; `null` if the text is not one. */
export function durationMs(text: string): number | null {
  const parts = [...text.toLowerCase().matchAll(/(\d+(?:\.\d+)?|\.\d+) ?([a-z]+) ?/gy)];
  if (parts.length === 0 || parts.map(([part]) => part).join('').length !== text.length) return null;
  const total = parts.reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (msPerUnit.find(([name]) => name.test(unit))?.[1] ?? NaN),
    0,
  );
  return Number.isFinite(total) ? Math.round(total) : null;
}

/** Whole MiB of a size; `null` if the text is not one. As in Docker and Mesos, `G`, `GB`, `Gi` and `GiB` all mean 1024 MiB. */
export function sizeMib(text: string): number | null {
  const [, count, unit] = /^(\d+(?:\.\d+)?|\.\d+) ?([kmgt])i?b?$/.exec(text.toLowerCase()) ?? [];
  return unit === undefined ? null : Math.round(Number(count) * 1024 ** ('kmgt'.indexOf(unit) - 1));
}
