/** The routes of regent_versions/handlers.py. */
import { request } from '../request.ts';

export interface Version {
  readonly id: string;
  readonly path: string;
  readonly kind: 'save' | 'checkpoint' | 'deleted';
  readonly type: 'file' | 'directory' | 'other';
  readonly atMs: number;
  readonly bytes: number;
  readonly omittedFiles: number;
}

function call<T>(method: string, route: string, query: Record<string, string>): Promise<T> {
  return request<T>(`api/regent/${route}?${new URLSearchParams(query).toString()}`, { method });
}

/** The path's versions, and what was deleted below it, newest first. */
export const listVersions = (path: string): Promise<{ enabled: boolean; versions: Version[] }> => call('GET', 'versions', { path });

/** @param against another version's id; empty for the current file */
export const compare = ({ path, id }: Version, against: string): Promise<{ diff: string }> =>
  call('GET', 'versions/diff', { path, id, ...(against !== '' && { against }) });

export const restore = ({ path, id }: Version, to: string): Promise<unknown> => call('POST', 'versions/restore', { path, id, to });
export const purgeVersion = ({ path, id }: Version): Promise<unknown> => call('DELETE', 'versions', { path, id });
export const purgeHistory = (path: string): Promise<unknown> => call('DELETE', 'versions', { path });
