import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Writes a file in place, and only if its content differs. Some of these files are bind-mounted, so a rename would have no effect, and
 * running programs read them, so needless truncation is avoided.
 */
export function writeIfDifferent(path: string, text: string): void {
  if (read(path) !== text) writeFileSync(path, text);
}

/** Replaces a file atomically and durably. */
export function replaceFile(path: string, text: string, mode: number): void {
  writeFileSync(`${path}.new`, text, { mode, flush: true });
  renameSync(`${path}.new`, path);
  const folder = openSync(dirname(path), 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

function read(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
