/** Writes files that other processes may be reading, or that must survive a power loss. */
import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  rmdirSync,
  statfsSync,
  statSync,
  writeFileSync,
  accessSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { attempt } from './attempt.ts';

export interface ReplaceOptions {
  /** The exact mode, whatever the umask. Default: 0o666 less the umask. */
  readonly mode?: number;
  /** Whether to fsync the content before the rename. */
  readonly flush?: boolean;
  /** Appended to the path of the temporary file. Concurrent writers need different suffixes. Default: `.new`. */
  readonly suffix?: string;
}

/** Replaces a file atomically. A symbolic link, at the path or in place of the temporary file, is replaced and not followed. */
export function replaceFile(path: string, content: string | Uint8Array, { mode, flush, suffix = '.new' }: ReplaceOptions = {}): void {
  const temporary = path + suffix;
  rmSync(temporary, { force: true });
  writeFileSync(temporary, content, { mode, flush, flag: 'wx' });
  if (mode !== undefined) chmodSync(temporary, mode);
  renameSync(temporary, path);
}

/** Replaces a file atomically, and returns once the new content would survive a power loss. */
export function writeDurably(path: string, content: string | Uint8Array, mode: number, suffix = '.new'): void {
  replaceFile(path, content, { mode, flush: true, suffix });
  syncFolder(dirname(path));
}

/** Like `writeDurably`, but also creates missing folders, durably. */
export function installFile(path: string, content: string | Uint8Array, mode = 0o600): void {
  const topmost = mkdirSync(dirname(path), { recursive: true, mode: 0o755 }) ?? path;
  writeDurably(path, content, mode, '.partial');
  for (let folder = dirname(path); folder.length >= topmost.length; folder = dirname(folder)) syncFolder(dirname(folder));
}

export function syncFolder(folder: string): void {
  const descriptor = openSync(folder, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Writes a file in place, because a bind mount would not see a rename. An unchanged file is not written, so that its readers never see it
 * truncated.
 */
export function writeIfDifferent(path: string, text: string): void {
  if (tryRead(path) !== text) writeFileSync(path, text);
}

export function writeExecutable(path: string, text: string): void {
  writeIfDifferent(path, text);
  chmodSync(path, 0o755);
}

export function removeIfEmpty(folder: string): void {
  // This fails if the folder is in use, or already gone.
  attempt(() => rmdirSync(folder));
}

/** The text of a file; `null` if it cannot be read for any reason. */
export function tryRead(path: string): string | null {
  return attempt(() => readFileSync(path, 'utf8'));
}

/** The content of a JSON file, unvalidated; `null` if it cannot be read or parsed. */
export function tryReadJson<T>(path: string): T | null {
  return attempt(() => JSON.parse(readFileSync(path, 'utf8')) as T);
}

/** The path itself, or its nearest ancestor that exists. */
export function existingParent(path: string): string {
  for (let folder = path; ; folder = dirname(folder)) {
    if (existsSync(folder) || folder === '/') return folder;
  }
}

/** The space that an unprivileged user can still fill on the path's file system. */
export function freeMibAt(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return Math.floor((bavail * bsize) / 1024 ** 2);
}

/** @param mode as in access(2), such as `constants.W_OK` */
export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

export const canAccess = (path: string, mode: number): boolean => attempt(() => accessSync(path, mode)) !== null;

/** The first bytes of a file; fewer if it is shorter. */
export function readStart(path: string, length: number): Buffer {
  const [file, buffer] = [openSync(path, 'r'), Buffer.alloc(length)];
  try {
    return buffer.subarray(0, readSync(file, buffer));
  } finally {
    closeSync(file);
  }
}
