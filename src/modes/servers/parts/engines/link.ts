import { lstatSync, mkdirSync, readlinkSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFolder } from '../../../../util/files.ts';

/** Makes `path` a symbolic link to `target`, atomically and durably. Returns whether it changed. */
export function ensureLink(path: string, target: string): boolean {
  if (targetOf(path) === target) return false;
  const partial = `${path}.partial`;
  mkdirSync(dirname(path), { recursive: true });
  rmSync(partial, { force: true });
  symlinkSync(target, partial);
  renameSync(partial, path);
  syncFolder(dirname(path));
  return true;
}

export function targetOf(link: string): string | null {
  return lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() === true ? readlinkSync(link) : null;
}
