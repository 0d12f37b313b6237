/** Reads the files that settings name. A problem with one is a usage error that names the flag. */
import { UsageError, errorMessageOf } from '../domain/errors.ts';
import { readCachedFile } from '../util/file-cache.ts';
import type { FileContent } from '../util/own-paths.ts';
import { isHang, readUserFile } from '../util/user-paths.ts';

/** @throws {UsageError} if the file is unreadable */
export const readSettingFile = (file: string, flag: string): string => read(file, flag).content.toString();

/** @throws {UsageError} if the file is unreadable, or grants any permission to its group or to others */
export const readSecretFile = (file: string, flag: string): string => secretOf(read(file, flag), file, flag);

/** Like `readSecretFile`, for a file that a daemon does not need at its start, and so has not cached. */
export async function loadSecretFile(file: string, flag: string): Promise<string> {
  return secretOf(await readUserFile(file).catch((cause: unknown) => unreadable(flag, cause)), file, flag);
}

function read(file: string, flag: string): FileContent {
  try {
    return readCachedFile(file);
  } catch (cause) {
    return unreadable(flag, cause);
  }
}

function unreadable(flag: string, cause: unknown): never {
  if (isHang(cause)) throw cause;
  throw new UsageError(`${flag}: ${errorMessageOf(cause)}`, { cause, next: 'Give the path of a file that can be read.' });
}

function secretOf({ content, mode }: FileContent, file: string, flag: string): string {
  if ((mode & 0o077) !== 0) throw new UsageError(`${flag}: ${file} can be read by others`, { next: `chmod 600 ${file}` });
  return content.toString();
}
