import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryJson } from '../../../util/json.ts';

/** Reads the JSON files of a folder, and deletes any that a power cut has truncated. Their containers are then removed as orphans. */
export function readCheckpoints(folder: string): readonly unknown[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => {
      const checkpoint = tryJson(readFileSync(join(folder, name), 'utf8'));
      if (checkpoint !== undefined) return [checkpoint];
      rmSync(join(folder, name));
      return [];
    });
}
