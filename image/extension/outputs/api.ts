/** What the page exchanges with regent_jupyter/outputs. A run is one execution of one cell, named by the id of its request. */
import { Notification } from '@jupyterlab/apputils';
import type { IOutput } from '@jupyterlab/nbformat';
import type { KernelMessage } from '@jupyterlab/services';
import { request } from '../request.ts';

/** In place of a revision: the page has an unknown part of a run's output, or all of it. */
export const partial = 0;
export const complete = -1;

/** Describes the notebook that ran. It is sent with each request. A hint of 0.4.0 lacks the optional fields. */
export type Hint = {
  readonly path: string;
  /** The hash of the file that the page last read or saved, before any merges. */
  readonly base?: string;
  /** The checksum of all code in the page, and the cell's position among the code cells that are not empty. */
  readonly code?: number;
  readonly slot?: number;
  /** The cell's position among all cells. */
  readonly index?: number;
  /** The checksum of the cell's code as the page last read or saved it; null for a new cell. */
  readonly previous?: number | null;
  /** The run that the cell showed before. */
  readonly replaces?: string;
  /** The cell above it. Only `id` is read, but a supervisor of 0.4.0 requires this shape and the next two fields. */
  readonly after: { readonly id: string; readonly source: string; readonly ordinal: number } | null;
  /** In place of `previous`, 0.4.0 sent the code that the cell had earlier. */
  readonly saved: { readonly source: string } | null;
  readonly earlier: string[];
};

export interface Prompt {
  readonly text: string;
  readonly password: boolean;
  readonly header: KernelMessage.IInputReplyMsg['parent_header'];
}

export interface Run {
  readonly id: string;
  /** The notebook in which it ran. */
  readonly path: string;
  readonly cellId: string;
  readonly source: string;
  readonly hint: Hint | null;
  readonly state: 'queued' | 'running' | 'ended';
  /** The state in which its kernel was lost. */
  readonly lost: 'queued' | 'running' | null;
  /** The server holds it back, because the file is not the notebook that ran. */
  readonly isConflict: boolean;
  /** Its page is gone, and it has or will have something that no file has. */
  readonly isUnsaved: boolean;
  readonly count: number | null;
  readonly prompt: Prompt | null;
  readonly revision: number;
  /** Null stands for what the page has. */
  readonly pieces: readonly (readonly [number: number, revision: number, output: IOutput | null])[] | null;
}

export type Position = readonly [index: number, revision: number];
export type Cursor = readonly [shownRevision: number, heldRevision: number] | null;

/** The file had the hash `origin` until the server merged `runs` into it. Nothing else has written it since. */
export interface Lineage {
  readonly origin: string;
  readonly modifiedMs: number;
  /** The revision that a save must have. Any will do while the journal can supply the rest. */
  readonly runs: Readonly<Record<string, number>>;
}

export interface FileState {
  readonly lineage: Lineage | null;
  /** The runs of which the file has a part. */
  readonly placed: Readonly<Record<string, Position>>;
  /** The value for `Hint.base`. A server of 0.4.0 sends none. */
  readonly base?: string;
}

const post = <T>(action: string, body: object, keepalive: boolean = false): Promise<T> =>
  request<T>(`api/regent/outputs/${action}`, { method: 'POST', body: JSON.stringify(body), keepalive });

/**
 * Returns the runs that are unfinished, have new output, or need a decision.
 * @param elsewhere includes the runs of other paths that may be this notebook, such as one whose file was moved
 */
export const follow = (path: string, cursors: Record<string, Cursor>, elsewhere: boolean): Promise<{ runs: Run[]; isCurrent: boolean }> =>
  post('follow', { path, cursors, elsewhere });

export const answer = (run: string, prompt: string, value: string): Promise<void> => post('answer', { run, prompt, value });

const attempts = 5;
const retryMs = 1000;
let changes: Promise<void> = Promise.resolve();

/** A request that outlives its page may have 64 kB. */
const mostRunsKeptAlive = 500;

/** The request starts at once and outlives the page, because the user may close it right after deleting a cell. */
export function change(action: 'clear' | 'discard' | 'dismiss', path: string, runs: readonly string[]): void {
  const attempt = (left: number): Promise<void> =>
    post<void>(action, { path, runs }, left === attempts - 1 && runs.length <= mostRunsKeptAlive).catch(async (error: Error) => {
      if (left === 0) return void Notification.warning(`Cannot ${action} kept outputs: ${error.message}`);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      return attempt(left - 1);
    });
  if (runs.length > 0) changes = Promise.all([changes, attempt(attempts - 1)]).then(() => undefined);
}

/** A read must not overtake a change, or it would bring back what the user has removed. */
export const pendingChanges = (): Promise<void> => changes;
