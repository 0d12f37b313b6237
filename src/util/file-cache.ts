/**
 * The keys, certificates and passwords that a daemon or a gateway needs throughout its life. It reads each at its start, and from then on
 * only in the background. If the file's mount hangs, the last content stays in use.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isOwnPath, readFileBlocking, type FileContent } from './own-paths.ts';

interface Entry {
  /** Returns or throws the outcome of the last read. */
  outcome: () => FileContent;
  /** Set while a read is due because the file was used. */
  soon?: NodeJS.Timeout | undefined;
}

/** A use may have failed because the file has been replaced. The delay keeps the new read out of a failover. */
const afterUseMs = 1_000;
const refreshMs = 60_000;

/** `null` in a command, which reads the file at each use. */
let entries: Map<string, Entry> | null = null;

interface StartFiles {
  /** The start waits until these answer. */
  readonly required: readonly (string | undefined)[];
  /** These count as empty until they answer. */
  readonly optional?: readonly (string | undefined)[];
}

/** Turns the cache on for this process, and fills it. Any error but a hang is left to the file's first use, which explains it. */
export async function cacheUserFiles({ required, optional = [] }: StartFiles, onWait: (reason: string) => void): Promise<void> {
  const cache = (entries = new Map<string, Entry>());
  setInterval(() => cache.forEach((entry, path) => void refresh(path, entry)), refreshMs).unref();
  async function load(path: string): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      const file = await readInChild(path);
      if (file === null) return;
      if (file !== 'hangs') return void cache.set(path, { outcome: () => file });
      if (!required.includes(path)) return void cache.set(path, { outcome: () => ({ content: Buffer.alloc(0), mode: 0 }) });
      if (attempt === 0) onWait(`waiting for ${path}, which does not respond`);
      await delay(afterUseMs);
    }
  }
  await Promise.all([...required, ...optional].flatMap((path) => (path === undefined || isOwnPath(path) ? [] : load(path))));
}

export const isFileCached = (path: string): boolean => entries?.has(path) === true;

/** Makes the next use read the file, which this process has just written. */
export const forgetCachedFile = (path: string): void => void entries?.delete(path);

/** Returns a file's latest known content. A file that is in the cache never blocks. @throws the system's error */
export function readCachedFile(path: string): FileContent {
  if (entries === null || isOwnPath(path)) return readFileBlocking(path);
  const entry = entries.getOrInsertComputed(path, () => ({ outcome: firstOutcome(path) }));
  entry.soon ??= setTimeout(() => void refresh(path, entry).then(() => (entry.soon = undefined)), afterUseMs).unref();
  return entry.outcome();
}

function firstOutcome(path: string): Entry['outcome'] {
  try {
    const file = readFileBlocking(path);
    return () => file;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** Only a successful read replaces the outcome: a file that is missing may be on a mount that has been lost. */
async function refresh(path: string, entry: Entry): Promise<void> {
  const file = await readInChild(path);
  if (file !== null && file !== 'hangs') entry.outcome = () => file;
}

async function readInChild(path: string): Promise<FileContent | 'hangs' | null> {
  // Programs that start in milliseconds use this module too, but never get here.
  const { isHang, readUserFile } = await import('./user-paths.ts');
  return readUserFile(path).catch((error: unknown) => (isHang(error) ? 'hangs' : null));
}
