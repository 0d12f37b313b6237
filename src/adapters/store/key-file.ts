/**
 * The key file: 32 random bytes and a version mark. Format 1 has no mark. Later formats have one letter: `b` is 2, `c` is 3, and so on.
 * Format 2 means that every secret is bound to its cluster and name.
 *
 * The mark is not kept in the infra etcd, where a writer could remove it and replay an old value.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { RegentError } from '../../domain/errors.ts';
import { requireKnownFormat } from '../../domain/formats.ts';
import { forgetCachedFile, isFileCached, readCachedFile } from '../../util/file-cache.ts';
import type { FileContent } from '../../util/own-paths.ts';

export const keyBytes = 32;
const boundMark = Buffer.from('b');

export interface SealingKey {
  readonly bytes: Buffer;
  /** Whether unbound secrets are refused. An old one could otherwise be stored under another name. */
  readonly isBound: boolean;
}

export const newKeyFile = (): Buffer => Buffer.concat([randomBytes(keyBytes), boundMark]);

/** Reads the key, and creates the file first if it is missing. */
export function ensureKeyFile(file: string): SealingKey {
  if (isFileCached(file)) return readKeyFile(file);
  mkdirSync(dirname(file), { recursive: true });
  try {
    writeFileSync(file, newKeyFile(), { mode: 0o600, flag: 'wx', flush: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  return readKeyFile(file);
}

/** @throws {RegentError} `REGENT_KEY_FILE` if it is missing, damaged or readable by others; `REGENT_UNKNOWN_FORMAT` */
export function readKeyFile(file: string): SealingKey {
  const { content, mode } = readExisting(file);
  if ((mode & 0o077) !== 0) {
    throw new RegentError('REGENT_KEY_FILE', `the key file ${file} is accessible to other users`, { next: `Run: chmod 600 ${file}` });
  }
  const mark = content.toString('latin1', keyBytes);
  if (content.length < keyBytes || !/^[b-z]?$/.test(mark))
    throw new RegentError('REGENT_KEY_FILE', `the key file ${file} does not contain ${keyBytes} bytes`);
  const format = mark === '' ? 1 : mark.charCodeAt(0) - 'a'.charCodeAt(0) + 1;
  requireKnownFormat('keyFile', format, `the key file ${file}`);
  return { bytes: content.subarray(0, keyBytes), isBound: format > 1 };
}

function readExisting(file: string): FileContent {
  try {
    return readCachedFile(file);
  } catch (error) {
    // A missing file must not count as cached, or `ensureKeyFile` would not create it.
    forgetCachedFile(file);
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new RegentError('REGENT_KEY_FILE', `the key file ${file} is missing`, { next: 'Restore it from a backup.' });
  }
}

/** The HMAC key of etcd snapshots. The daemon derives it from the whole file after migrating it, so the mark is always included. */
export function snapshotKey(file: string): string {
  return createHmac('sha256', Buffer.concat([readKeyFile(file).bytes, boundMark]))
    .update('snapshots')
    .digest('hex');
}

/** Migrates the file to format 2. A file that cannot be written stays as it is. */
export function markBound(file: string): void {
  try {
    const opened = openSync(file, 'r+');
    try {
      writeSync(opened, boundMark, 0, boundMark.length, keyBytes);
      forgetCachedFile(file);
    } finally {
      closeSync(opened);
    }
  } catch (error) {
    if (!['EROFS', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
