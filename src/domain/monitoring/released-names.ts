/**
 * Translates the statecharts' ids to the values that programs and stored data rely on. The ids are code, and may change. What the status,
 * the operator API, a logged event and a stored incident show keeps its released value.
 */

/** The charts whose states are shown. */
export type ShownChart = 'cluster' | 'container' | 'mesosSession';

/** For each parent state's path, the released keys of those of its children that have another key now. */
type ReleasedKeys = Readonly<Record<string, Readonly<Record<string, string>>>>;

export const releasedKeys: Readonly<Record<ShownChart, ReleasedKeys>> = { cluster: {}, container: {}, mesosSession: {} };

const releasedActors: Readonly<Record<string, string>> = { failover: 'gateway' };

/** The released name of one of the cluster chart's child actors. */
export const releasedActor = (id: string): string => releasedActors[id] ?? id;

/** The released path of one state. */
export function releasedPath(chart: ShownChart, path: string): string {
  return path
    .split('.')
    .map((key, depth, keys) => releasedKeys[chart][keys.slice(0, depth).join('.')]?.[key] ?? key)
    .join('.');
}

/** Formats a state value as the released paths of its leaves, such as `serving.membership.whole; serving.leadership.settled`. */
export function releasedState(chart: ShownChart, value: unknown): string {
  return leafPaths(value)
    .map((path) => releasedPath(chart, path))
    .join('; ');
}

function leafPaths(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  // A region without child states has the value `{}`.
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const paths = leafPaths(inner);
    return paths.length === 0 ? key : paths.map((path) => `${key}.${path}`);
  });
}
