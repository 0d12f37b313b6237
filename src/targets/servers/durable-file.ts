import { chmodSync, closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

export function syncFolder(folder: string): void {
  const descriptor = openSync(folder, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Replaces a file so that a power cut leaves either the old content or the new. Creates missing folders. */
export function writeDurably(path: string, content: string | Uint8Array, mode = 0o600): void {
  const topmost = mkdirSync(dirname(path), { recursive: true, mode: 0o755 }) ?? path;
  const partial = `${path}.partial`;
  rmSync(partial, { force: true });
  writeFileSync(partial, content, { mode, flag: 'wx', flush: true });
  chmodSync(partial, mode);
  renameSync(partial, path);
  for (let entry = path; entry.length >= topmost.length; entry = dirname(entry)) syncFolder(dirname(entry));
}
