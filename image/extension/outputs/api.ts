/** What the page exchanges with regent_outputs. A run is one execution of one cell, named by the id of its request. */
import { Notification } from '@jupyterlab/apputils';
import type { IOutput } from '@jupyterlab/nbformat';
import type { KernelMessage } from '@jupyterlab/services';
import { request } from '../request.ts';

/** In place of a revision: the page has an unknown part of a run's output, or all of it. */
export const partial = 0;
export const complete = -1;

/** Finds a cell in a file without cell ids. `ordinal` counts the earlier cells with the same source. */
export type Place = { readonly source: string; readonly ordinal: number };

/** Sent with a request, so that a merge can tell older code from newer. */
export type Hint = {
  readonly path: string;
  /** The cell as this page last read or saved it. */
  readonly saved: (Place & { readonly type: string }) | null;
  /** Sources that it has had since, and that may have reached the file. */
  readonly earlier: string[];
  /** The cell that an unsaved one follows. */
  readonly after: (Place & { readonly id: string }) | null;
};

export interface Prompt {
  readonly text: string;
  readonly password: boolean;
  readonly header: KernelMessage.IInputReplyMsg['parent_header'];
}

export interface Run {
  readonly id: string;
  readonly cellId: string;
  readonly source: string;
  readonly hint: Hint | null;
  readonly state: 'queued' | 'running' | 'ended';
  /** The state in which its kernel was lost. */
  readonly lost: 'queued' | 'running' | null;
  /** The file has other code in this cell, or no such cell. */
  readonly isConflict: boolean;
  readonly count: number | null;
  readonly prompt: Prompt | null;
  readonly revision: number;
  /** Null stands for what the page has. */
  readonly pieces: readonly (readonly [number: number, revision: number, output: IOutput | null])[] | null;
}

export type Position = readonly [index: number, revision: number];
export type Cursor = readonly [shownRevision: number, heldRevision: number] | null;

/** Only merges of `runs` separate a file from the one with the hash `origin`. */
export interface Lineage {
  readonly origin: string;
  readonly modifiedMs: number;
  /** The revision that a save must have. Any will do while the journal can supply the rest. */
  readonly runs: Readonly<Record<string, number>>;
}

export interface FileState {
  readonly lineage: Lineage | null;
  readonly placed: Readonly<Record<string, Position>>;
}

const post = <T>(action: string, body: object): Promise<T> =>
  request<T>(`api/regent/outputs/${action}`, { method: 'POST', body: JSON.stringify(body) });

/** Returns the runs that are unfinished, have new output, or need a decision. */
export const follow = (path: string, cursors: Record<string, Cursor>): Promise<{ runs: Run[]; isCurrent: boolean }> =>
  post('follow', { path, cursors });

export const answer = (run: string, prompt: string, value: string): Promise<void> => post('answer', { run, prompt, value });

const attempts = 5;
const retryMs = 1000;
let changes: Promise<void> = Promise.resolve();

export function change(action: 'clear' | 'discard' | 'dismiss', path: string, runs: readonly string[]): void {
  const attempt = (left: number): Promise<void> =>
    post<void>(action, { path, runs }).catch(async (error: Error) => {
      if (left === 0) return void Notification.warning(`Cannot ${action} kept outputs: ${error.message}`);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
      return attempt(left - 1);
    });
  if (runs.length > 0) changes = changes.then(() => attempt(attempts - 1));
}

/** A read must not overtake a change, or it would bring back what the user has removed. */
export const pendingChanges = (): Promise<void> => changes;
