/** The routes of regent_jupyter/versions/handlers.py. */
import { request } from '../request.ts';

export interface Version {
  readonly id: string;
  readonly path: string;
  readonly kind: 'save' | 'checkpoint' | 'deleted';
  readonly type: 'file' | 'directory' | 'other';
  readonly atMs: number;
  readonly bytes: number;
  readonly omittedFiles: number;
  readonly isSameAsFile?: boolean;
  readonly isDeletedOutside?: boolean;
  /** Present if a user who was logged in made it. */
  readonly author?: string;
}

/** Without `sections`, `diff` is a unified diff, a sentence, or empty for equal contents. */
export interface Comparison {
  readonly diff: string;
  readonly sections?: readonly Section[];
}

/** One part of a comparison: a cell, a series of unchanged cells, a notebook's metadata, or a whole file that is not a notebook. */
export interface Section {
  readonly title: string;
  readonly status: 'unchanged' | 'changed' | 'added' | 'removed';
  readonly parts: readonly { readonly label: string; readonly rows: readonly Row[] }[];
}

export type Row = { readonly old: Side | null; readonly new: Side | null; readonly isChanged: boolean } | { readonly notice: string };

/** One side of a row: an image as a data URL, or a line whose `pieces` alternate between unchanged and changed text. */
export type Side = { readonly image: string } | { readonly number: number; readonly pieces: readonly string[] };

function call<T>(method: string, route: string, query: Record<string, string>): Promise<T> {
  return request<T>(`api/regent/${route}?${new URLSearchParams(query).toString()}`, { method });
}

/** Lists the versions of a file, or the deleted files below a folder, newest first. */
export const listVersions = (path: string): Promise<{ enabled: boolean; versions: Version[] }> => call('GET', 'versions', { path });

/**
 * Compares a version with another one, or with the current file.
 * @param against another version's id; empty for the current file
 */
export const compare = ({ path, id }: Version, against: string): Promise<Comparison> =>
  call('GET', 'versions/diff', { path, id, view: 'sections', ...(against !== '' && { against }) });

/**
 * Restores a version to the path `to`. `replacedCopy` is the path of a copy of the replaced file, if the history could not hold it.
 * Rejects with status 409 if the name is in use and may not be replaced.
 */
export const restore = ({ path, id }: Version, to: string, mayReplace: boolean): Promise<{ replacedCopy?: string | null }> =>
  call('POST', 'versions/restore', { path, id, to, ...(!mayReplace && { replace: '0' }) });

export const purgeVersion = ({ path, id }: Version): Promise<unknown> => call('DELETE', 'versions', { path, id });
export const purgeHistory = (path: string): Promise<unknown> => call('DELETE', 'versions', { path });

export interface Deletion {
  readonly isRestorable: boolean;
  /** The jobs that would lose their notebooks. */
  readonly jobs?: readonly string[];
}

/** Asks what a deletion of these files and folders would do. Rejects after 3 s, because a user is waiting. */
export const previewDeletion = (paths: readonly string[]): Promise<Deletion> =>
  request('api/regent/versions/restorable', { method: 'POST', body: JSON.stringify({ paths }), signal: AbortSignal.timeout(3000) });
