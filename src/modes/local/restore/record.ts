/** The progress of a local cluster's restore. It is the first file in the state folder, and is deleted once the cluster runs. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { clusterPaths } from '../description.ts';

export interface RestoreRecord {
  readonly backupId: string;
  /** The first step that has not finished. */
  readonly step: 'data' | 'cleanup' | 'start';
  /** The folder that gets the notebooks, as the user gave it. Absent if the share does. */
  readonly notebookDir?: string | undefined;
}

export const restoreRecordPath = (name: string): string => join(clusterPaths(name).state, 'restore.json');

export function readRestoreRecord(name: string): RestoreRecord | null {
  const path = restoreRecordPath(name);
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as RestoreRecord) : null;
}
