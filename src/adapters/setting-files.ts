/** Reads the files that settings name. A problem with one is a usage error that names the flag. */
import { readFileSync, statSync } from 'node:fs';
import { UsageError, errorMessageOf } from '../domain/errors.ts';

/** @throws {UsageError} if the file is unreadable */
export function readSettingFile(file: string, flag: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new UsageError(`${flag}: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Give the path of a file that can be read.',
    });
  }
}

/** @throws {UsageError} if the file is unreadable, or grants any permission to its group or to others */
export function readSecretFile(file: string, flag: string): string {
  const content = readSettingFile(file, flag);
  if ((statSync(file).mode & 0o077) !== 0) throw new UsageError(`${flag}: ${file} can be read by others`, { next: `chmod 600 ${file}` });
  return content;
}
