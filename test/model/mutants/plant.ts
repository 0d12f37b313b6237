/**
 * A loader hook that applies the mutant in `REGENT_MUTANT` (JSON, or `null` for a control run) while its file is loaded. Worker threads and
 * child processes load it too. The files on disk do not change.
 */
import { registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Mutant } from './mutants.ts';

/** @throws if the mutant is stale: its text is not at its offset or, without an offset, does not occur exactly once */
export function plant({ name, from, to, offset }: Mutant, source: string): string {
  const at = offset ?? source.indexOf(from);
  const isFound = at >= 0 && source.startsWith(from, at) && (offset !== undefined || at === source.lastIndexOf(from));
  if (!isFound) throw new Error(`the mutant ${name} is stale: its text is missing or ambiguous`);
  return source.slice(0, at) + to + source.slice(at + from.length);
}

const mutant = JSON.parse(process.env['REGENT_MUTANT'] ?? 'null') as Mutant | null;
if (mutant !== null) {
  const url = pathToFileURL(resolve(import.meta.dirname, '../../..', mutant.file)).href;
  registerHooks({
    load(asked, context, nextLoad) {
      const loaded = nextLoad(asked, context);
      if (asked !== url || loaded.source == null) return loaded;
      const source = typeof loaded.source === 'string' ? loaded.source : Buffer.from(loaded.source as Uint8Array).toString('utf8');
      return { ...loaded, source: plant(mutant, source) };
    },
  });
}
