/** The two ways in which the file workload reaches the share. Directories are relative to the notebook folder. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { exitReason, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';
import { contentOf, type Change, type Content, type Files } from './file-model.ts';

export const notebookFolder = '/shared/notebooks';
const versionsRoute = '/api/regent/versions';
const timeoutMs = 10_000;
const purgeTimeoutMs = 60_000;
const program = readFileSync(join(import.meta.dirname, 'file_operation.py'), 'utf8');

/** A method rejects if the outcome is unknown. */
export interface FileClient {
  readonly name: string;
  /** Whether `read` also returns `null` for an existing file while the storage is unavailable. */
  readonly reportsOutageAsMissing: boolean;
  supports(change: Change, files: Files): boolean;
  read(directory: string, file: string): Promise<Content>;
  change(directory: string, change: Change): Promise<unknown>;
}

export interface ContainerClient extends FileClient {
  makeDirectory(directory: string): Promise<unknown>;
  purge(directory: string): Promise<unknown>;
  /** Increments the number in the file under a POSIX lock, and returns the new value. */
  increment(directory: string, file: string): Promise<number>;
}

export interface JupyterFileClient extends FileClient {
  /** Keeps a workload's files out of the user's history. Failures are ignored, because versions expire. */
  purgeHistory(path: string): Promise<void>;
}

/** Runs a command as the notebook user. */
type Execute = (command: readonly string[], timeoutMs: number) => Promise<{ exitCode: number; stdout: string; stderr: string }>;

/** Resolves to the body, or to `null` if a GET finds nothing. Rejects on any other failure. */
type Request = (method: string, path: string, body?: object) => Promise<string | null>;

export function containerClient({ engine }: ChaosCluster, { id, taskId }: ObservedContainer): ContainerClient {
  return commandClient(taskId ?? id, notebookFolder, (command, withinMs) => engine.exec(id, command, { timeoutMs: withinMs }));
}

/** @param folder the notebook folder, as the commands see it */
export function commandClient(name: string, folder: string, execute: Execute): ContainerClient {
  async function run(
    directory: string,
    operation: Change | { kind: 'read' | 'increment' | 'mkdir' | 'purge'; file: string },
    withinMs = timeoutMs,
  ): Promise<unknown> {
    const command = ['python3', '-IS', '-c', program, join(folder, directory), JSON.stringify(operation)];
    const { exitCode, stdout, stderr } = await execute(command, withinMs);
    if (exitCode !== 0) throw new Error(exitReason(exitCode, stderr).split('\n').at(-1));
    return JSON.parse(stdout);
  }
  return {
    name,
    reportsOutageAsMissing: false,
    supports: () => true,
    read: async (directory, file) => parseContent(await run(directory, { kind: 'read', file })),
    change: run,
    makeDirectory: (directory) => run('.', { kind: 'mkdir', file: directory }),
    purge: (directory) => run('.', { kind: 'purge', file: directory }, purgeTimeoutMs),
    increment: async (directory, file) => Number(await run(directory, { kind: 'increment', file })),
  };
}

export function jupyterClient({ outside, token }: ChaosCluster): JupyterFileClient {
  return contentsClient(async (method, path, body) => {
    const response = await outside.ask(path, {
      method,
      headers: { authorization: `token ${token}`, 'content-type': 'application/json' },
      signal: AbortSignal.timeout(path.startsWith(versionsRoute) ? purgeTimeoutMs : timeoutMs),
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (method === 'GET' && response.status === 404) return null;
    if (!response.ok) throw new Error(`${method} ${path} returned ${response.status}`);
    return text;
  });
}

export function contentsClient(send: Request): JupyterFileClient {
  const request: Request = (method, path, body) => send(method, `/api/contents/${path}`, body);
  return {
    name: 'Jupyter',
    reportsOutageAsMissing: true,
    supports: (change, files) =>
      change.kind === 'rename' ? contentOf(files, change.to) === null : ['replace', 'delete'].includes(change.kind),
    async read(directory, file) {
      const body = await request('GET', `${directory}/${file}?type=file&format=text`);
      return body === null ? null : parseContent((JSON.parse(body) as { content: unknown }).content);
    },
    change(directory, change) {
      const path = `${directory}/${change.file}`;
      if (change.kind === 'replace') return request('PUT', path, { type: 'file', format: 'text', content: change.data });
      if (change.kind === 'rename') return request('PATCH', path, { path: `${directory}/${change.to}` });
      if (change.kind === 'delete') return request('DELETE', path);
      throw new Error(`Jupyter's contents API cannot ${change.kind} a file`);
    },
    purgeHistory: async (path) => {
      await send('DELETE', `${versionsRoute}?path=${path}`).catch(() => undefined);
    },
  };
}

function parseContent(value: unknown): Content {
  if (value === null || typeof value === 'string') return value;
  throw new Error('the response has no file content');
}
