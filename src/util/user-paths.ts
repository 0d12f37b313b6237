/**
 * Accesses paths that the user names, which may be on a mount that never answers. A synchronous call would then stop the event loop. An
 * asynchronous one would keep one of libuv's four threads, and the process could not exit. So a child process makes the call.
 */
import { spawn } from 'node:child_process';
import { dirname } from 'node:path';
import { getSystemErrorMap } from 'node:util';
import { RegentError } from '../domain/errors.ts';
import { tryRead } from './files.ts';
import { isOwnPath, readFileBlocking, type FileContent } from './own-paths.ts';
import { resultOf, type CommandResult } from './process.ts';
import { programEnvironment } from './program-environment.ts';

/** The programs that this module runs. One that waits for a mount may outlive its parent. */
export const pathPrograms = ['stat', 'base64', 'realpath', 'find'] as const;
type Program = (typeof pathPrograms)[number];

const timeoutMs = 10_000;
const maxEntries = 100_000;
/** The running programs by their command line, each with the mounts at its start. */
const running = new Map<string, { readonly result: Promise<CommandResult>; readonly mounts: string }>();

export const isHang = (error: unknown): boolean => error instanceof RegentError && error.code === 'REGENT_PATH_HANGS';

/** @throws {RegentError} `REGENT_PATH_HANGS`, as every function below does; otherwise an error with the system's code */
export async function readUserFile(path: string): Promise<FileContent> {
  if (isOwnPath(path)) return readFileBlocking(path);
  const mode = parseInt(await outputOf(path, 'stat', ['--dereference', '--format=%f', '--', path]), 16);
  if ((mode & 0o170000) !== 0o100000) throw Object.assign(new Error(`${path} is not a regular file`), { code: 'EINVAL' });
  return { content: Buffer.from(await outputOf(path, 'base64', ['--wrap=0', '--', path]), 'base64'), mode };
}

/** Resolves the symbolic links of a path, which need not exist. */
export async function realUserPath(path: string): Promise<string> {
  return (await outputOf(path, 'realpath', ['--canonicalize-missing', '--zero', '--', path])).slice(0, -1);
}

/** Lists the first 100,000 names in the folder at an absolute path. */
export async function listUserFolder(path: string): Promise<readonly string[]> {
  const result = await run(path, 'find', [`${path}/`, '-mindepth', '1', '-maxdepth', '1', '-printf', '%f\\0'], 64 * maxEntries);
  if (result.exitCode !== 0 && !result.stderr.endsWith('too much output')) throw systemError(path, result);
  return result.stdout.split('\0').slice(0, -1).slice(0, maxEntries);
}

/** The type of the file system, as in `stat -f`, that holds an absolute path or would hold it. */
export async function fileSystemOf(path: string): Promise<string> {
  const result = await run(path, 'stat', ['--file-system', '--format=%T', '--', path]);
  if (result.exitCode === -1 || (result.exitCode !== 0 && path === '/')) throw systemError(path, result);
  return result.exitCode === 0 ? result.stdout.trim() : fileSystemOf(dirname(path));
}

async function outputOf(path: string, program: Program, args: readonly string[]): Promise<string> {
  const result = await run(path, program, args);
  if (result.exitCode !== 0) throw systemError(path, result);
  return result.stdout;
}

/**
 * Not even SIGKILL ends a program that waits for a FUSE server. So that such programs do not accumulate, a call shares the result of an
 * equal one until that has exited, or until its mount has been replaced.
 */
async function run(path: string, program: Program, args: readonly string[], maxStdout?: number): Promise<CommandResult> {
  const key = JSON.stringify([program, args]);
  const mounts = mountsAbove(path);
  let call = running.get(key);
  if (call?.mounts !== mounts) {
    const child = spawn(program, args, { env: programEnvironment() });
    const started = { mounts, result: resultOf(child, { timeoutMs, ...(maxStdout !== undefined && { maxStdout }) }) };
    running.set(key, (call = started));
    child.once('close', () => running.get(key) === started && running.delete(key));
    void started.result.then(() => child.unref());
  }
  const result = await call.result;
  if (result.exitCode === -1 && /timed out after \d+ s$/.test(result.stderr))
    throw new RegentError('REGENT_PATH_HANGS', `${path} does not respond`, { next: 'Check the mount that holds it, and its server.' });
  return result;
}

function mountsAbove(path: string): string {
  // The table escapes these characters in octal (proc(5)).
  const escaped = `${path}/`.replace(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`);
  const lines = tryRead('/proc/self/mountinfo')?.split('\n') ?? [];
  return lines.filter((line) => escaped.startsWith(`${line.split(' ')[4]}/`)).join();
}

/** Converts a program's message into the error that Node would report. */
function systemError(path: string, { stderr }: CommandResult): Error {
  const reason = stderr.trim();
  const known = getSystemErrorMap()
    .values()
    .find(([, text]) => reason.toLowerCase().endsWith(`: ${text}`));
  if (known === undefined) return new Error(`cannot read ${path}: ${reason}`);
  return Object.assign(new Error(`${known[0]}: ${known[1]}, open '${path}'`), { code: known[0] });
}
