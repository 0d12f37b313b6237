import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Writes in place, and only what is not there yet: running programs read these files, and some are mounted over others, so they may
 * be neither replaced nor empty for a moment without need.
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
