/**
 * The client of the server's API for kept outputs (regent_jupyter/outputs).
 *
 * A run is one execution of one cell, and has the id of its execute request. The server records each run's output in a journal. If no page
 * will save that output, the server merges it into the notebook's file. A run's revision increases whenever its output changes.
 */
import { Notification } from '@jupyterlab/apputils';
import type { IOutput } from '@jupyterlab/nbformat';
import type { KernelMessage } from '@jupyterlab/services';
import { request } from '../request.ts';
import type { LossReport } from './lost-cells.ts';

/** Special revisions: `partial` means that the page has an unknown part of a run's output, and `complete` that it has all of it. */
export const partial = 0;
export const complete = -1;

/** Sent with each execute request, so that the server can later find the cell in the file. Hints from 0.4.0 lack the optional fields. */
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
  /** The cell above the one that ran. */
  readonly after: { readonly id: string } | null;
  /** Journals of 0.4.0 have the cell's earlier code in these two fields, instead of a checksum in `previous`. */
  readonly saved?: { readonly source: string } | null;
  readonly earlier?: string[];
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
  /** The run's state when its kernel was lost; null if the kernel was not lost. */
  readonly lost: 'queued' | 'running' | null;
  /** The journal ended before the run did. */
  readonly isStale?: boolean;
  /** The server does not merge this run, because the file no longer matches the notebook in which it ran. */
  readonly isConflict: boolean;
  /** The page that started the run has disconnected, and the run is unfinished or has output that is in no file. */
  readonly isUnsaved: boolean;
  readonly count: number | null;
  readonly prompt: Prompt | null;
  readonly revision: number;
  /** The output, in numbered pieces; null if nothing has changed. A piece's `output` is null if the page already has that piece. */
  readonly pieces: readonly (readonly [number: number, revision: number, output: IOutput | null])[] | null;
}

export type Position = readonly [index: number, revision: number];
export type Cursor = readonly [shownRevision: number, heldRevision: number] | null;

/**
 * The server's merges into a file since anything else last wrote it. `origin` and `modifiedMs` are the file's hash and modification time
 * before these merges.
 */
export interface Lineage {
  readonly origin: string;
  readonly modifiedMs: number;
  /**
   * For each merged run, the revision that a page must show if its save is to lose no output. It is `partial` while the journal still has
   * the run, because the server can then merge it again.
   */
  readonly runs: Readonly<Record<string, number>>;
}

export interface FileState {
  readonly lineage: Lineage | null;
  /** For each run that has output in the file: the index of its cell, and the revision of that output. */
  readonly placed: Readonly<Record<string, Position>>;
  /** The value for `Hint.base`. */
  readonly base?: string;
}

const post = <T>(action: string, body: object, keepalive: boolean = false): Promise<T> =>
  request<T>(`api/regent/outputs/${action}`, { method: 'POST', body: JSON.stringify(body), keepalive });

interface Query {
  readonly path: string;
  readonly cursors: Record<string, Cursor>;
  /** Includes the runs of other paths that may be this notebook, such as one whose file was moved. */
  readonly elsewhere: boolean;
  /** The id of the page's kernel, and the page's requests that may be lost. */
  readonly kernel: string | undefined;
  readonly suspects: readonly string[];
}

/** Returns the runs that are unfinished, have new output, or need a decision. A server of 0.8.0 sends no `loss`. */
export const follow = (query: Query): Promise<{ runs: Run[]; isCurrent: boolean; loss?: LossReport }> => post('follow', query);

export const answer = (run: string, prompt: string, value: string): Promise<void> => post('answer', { run, prompt, value });

const attempts = 5;
const retryMs = 1000;
let changes: Promise<void> = Promise.resolve();

/** Browsers limit the body of a `keepalive` request to 64 kB, so a longer list is sent as an ordinary request. */
const mostRunsKeptAlive = 500;

/**
 * Clears, discards or dismisses the kept output of these runs. The request starts at once and outlives the page, because the user may close
 * it right after deleting a cell.
 */
export function change(action: 'clear' | 'discard' | 'dismiss', path: string, runs: readonly string[]): void {
  const attempt = (left: number): Promise<void> =>
    post<void>(action, { path, runs }, left === attempts - 1 && runs.length <= mostRunsKeptAlive).catch(async (error: Error) => {
      if (left === 0) return void Notification.warning(`Cannot ${action} kept outputs: ${error.message}`);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      return attempt(left - 1);
    });
  if (runs.length > 0) changes = Promise.all([changes, attempt(attempts - 1)]).then(() => undefined);
}

/**
 * Resolves when the requests of `change` have finished. Await this before reading runs or a notebook. An earlier read would bring back
 * output that the user has removed.
 */
export const pendingChanges = (): Promise<void> => changes;
