/** Calls the history routes of the leader's Jupyter over SSH, which reaches it in every mode. The notebook user controls the responses. */
import { RegentError, UsageError } from '../../domain/errors.ts';
import { shellQuote } from '../../util/shell.ts';
import { withLogin, type Login } from './login.ts';

export interface FileVersion {
  readonly id: string;
  readonly path: string;
  /** `save`, `checkpoint` or `deleted`. */
  readonly kind: string;
  /** `file`, `directory` or `other`. */
  readonly type: string;
  readonly atMs: number;
  readonly bytes: number;
  /** The number of files in a deleted folder that were too large to keep. */
  readonly omittedFiles: number;
  /** Whether the file now has this content. */
  readonly isSameAsFile?: boolean;
  /** Whether another program removed the file or folder, so that only what Jupyter had kept can be restored. */
  readonly isDeletedOutside?: boolean;
  /** Present if a user who was logged in made it. */
  readonly author?: string;
}

interface FileHistory {
  readonly enabled: boolean;
  /** The path's versions, and what was deleted below it, newest first. */
  readonly versions: readonly FileVersion[];
}

type Fields = Readonly<Record<string, unknown>>;

const maxResponseLength = 64 * 2 ** 20;

export async function listVersions(leader: Login, path: string): Promise<FileHistory> {
  const { enabled, versions } = await call(leader, 'GET', 'versions', { path });
  if (!Array.isArray(versions) || !versions.every(isVersion)) throw failure('Jupyter sent an invalid list of versions');
  return { enabled: enabled === true, versions };
}

/** @param against default: the current file */
export async function compareVersion(leader: Login, path: string, id: string, against: string | undefined): Promise<string> {
  return String((await call(leader, 'GET', 'versions/diff', { path, id, against }))['diff']);
}

/**
 * Returns the path of a copy of the replaced file, if the history could not hold it.
 * @param mayReplace whether the version may replace a file of its name
 */
export async function restoreVersion(leader: Login, path: string, id: string, to: string, mayReplace: boolean): Promise<string | null> {
  const { replacedCopy } = await call(leader, 'POST', 'versions/restore', { path, id, to, replace: mayReplace ? undefined : '0' });
  return typeof replacedCopy === 'string' ? replacedCopy : null;
}

/** @param id default: the whole history of the path and of everything below it */
export async function purgeVersions(leader: Login, path: string, id: string | undefined): Promise<void> {
  await call(leader, 'DELETE', 'versions', { path, id });
}

async function call(leader: Login, method: string, route: string, query: Readonly<Record<string, string | undefined>>): Promise<Fields> {
  const search = new URLSearchParams(Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined));
  const command = `/usr/lib/regent/versions ${method} ${shellQuote(`api/regent/${route}?${search.toString()}`)} 2>/dev/null`;
  const args = ['-n', '-o', 'ConnectTimeout=15', '-o', 'ServerAliveInterval=10', `${leader.user}@${leader.address}`, '--', command];
  let text = '';
  const exitCode = await withLogin(leader, 'ssh', args, (part) => {
    if (text.length < maxResponseLength) text += part;
  });
  if (exitCode !== 0) throw failure(`the request to the leader failed with exit status ${exitCode}`);
  const { status, body } = parseResponse(text);
  if (status === 200) return fieldsOf(body);
  const message = String(fieldsOf(body)['message']);
  if (Number(status) >= 500) throw failure(message);
  throw new UsageError(message, { next: status === 409 ? 'Give a new name with --to.' : 'Check the path and the id.' });
}

function parseResponse(text: string): Fields {
  try {
    // A shell's startup file may have printed something before it.
    return fieldsOf(JSON.parse(text.trimEnd().split('\n').at(-1) ?? ''));
  } catch {
    throw failure('Jupyter sent an invalid response');
  }
}

function isVersion(value: unknown): value is FileVersion {
  const { id, path, kind, type, atMs, bytes, omittedFiles, author = '' } = fieldsOf(value);
  return (
    [id, path, kind, type, author].every((text) => typeof text === 'string') && [atMs, bytes, omittedFiles].every(Number.isSafeInteger)
  );
}

const fieldsOf = (value: unknown): Fields => (typeof value === 'object' ? { ...value } : {});
const failure = (message: string): RegentError =>
  new RegentError('REGENT_VERSIONS_FAILED', message, { next: 'Run `./regent status`, and try again.' });
