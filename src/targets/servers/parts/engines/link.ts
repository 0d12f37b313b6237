import { lstatSync, mkdirSync, readlinkSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFolder } from '../../../../util/files.ts';

/** Makes `path` a symbolic link to `target`, atomically and durably. */
export function ensureLink(path: string, target: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() && readlinkSync(path) === target) return;
  const partial = `${path}.partial`;
  mkdirSync(dirname(path), { recursive: true });
  rmSync(partial, { force: true });
  symlinkSync(target, partial);
  renameSync(partial, path);
  syncFolder(dirname(path));
}
