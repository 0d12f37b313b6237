import { writeFileSync } from 'node:fs';
import { UsageError, errorMessageOf } from '../domain/errors.ts';

/** Never replaces a file or follows a symbolic link. @throws {UsageError} */
export function createFile(path: string, content: string, mode: number): void {
  try {
    writeFileSync(path, content, { mode, flag: 'wx' });
  } catch (error) {
    throw new UsageError(`cannot create the file: ${errorMessageOf(error)}`, {
      next: 'Give the path of a new file in an existing folder.',
    });
  }
}
