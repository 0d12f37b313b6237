/** The paths that a daemon or a gateway may access directly. user-paths.ts and file-cache.ts handle all others. */
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { normalize } from 'node:path';

export interface FileContent {
  readonly content: Buffer;
  readonly mode: number;
}

/** Whether a path is in one of Regent's own folders. No cluster can work while those hang, so they are read directly. */
export const isOwnPath = (path: string): boolean => /^\/((run|var\/lib)\/regent(\/|-)|etc\/regent-)[^/]+(\/|$)/.test(normalize(path));

/** Reads a file, and blocks until its file system answers. */
export function readFileBlocking(path: string): FileContent {
  const file = openSync(path, 'r');
  try {
    return { content: readFileSync(file), mode: fstatSync(file).mode };
  } finally {
    closeSync(file);
  }
}
