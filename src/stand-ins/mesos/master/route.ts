/**
 * Routes a path to an endpoint as libprocess does (process.cpp, `ProcessBase::consume`). The longest known prefix wins, so `/state/` is
 * `/state` and `/api/v1/operator` is `/api/v1`. A `/master` prefix and a `.json` suffix are ignored.
 */

/** Returns the matching endpoint, or `null` if there is none. The paths in `known` start with a slash. */
export function endpointOf(path: string, known: ReadonlySet<string>): string | null {
  const segments = path.split('/').filter((segment) => segment !== '');
  if (segments[0] === 'master') segments.shift();
  if (segments.length === 0) return '/';
  for (let length = segments.length; length > 0; length -= 1) {
    const prefix = `/${segments.slice(0, length).join('/')}`.replace(/\.json$/, '');
    if (known.has(prefix)) return prefix;
  }
  return null;
}
