/** The entries of the setting `data`: an absolute path, followed by `:rw` if the folder is writable. */
import type { ValueKind } from './spec.ts';
import { listOf } from './values.ts';

export const dataPathOf = (entry: string): string => entry.replace(/:r[ow]$/i, '');
export const isWritableEntry = (entry: string): boolean => /:rw$/i.test(entry);

/** Applies `map` to each path in the list. Only commas separate entries, because a path may contain spaces. */
function mapPaths(text: string, map: (path: string) => string): string {
  const entries = text.split(',').flatMap((entry) => entry.trim() || []);
  // An empty path must not resolve to the working directory.
  const mapped = entries.map((entry) => `${dataPathOf(entry) && map(dataPathOf(entry))}${isWritableEntry(entry) ? ':rw' : ''}`);
  return [...new Set(mapped)].join(',');
}

export const dataEntries: ValueKind<readonly string[]> = {
  ...listOf((entry) => /^\/[^:]*(:rw)?$/.test(entry)),
  placeholder: 'DIR[:rw]',
  allowed: 'paths without a comma or colon, each with an optional :rw',
  normalize: (text) => mapPaths(text, (path) => path),
  mapPaths,
  isRepeatable: true,
};
