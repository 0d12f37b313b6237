/** A data folder as the service keep_mounted.py mounts it, and what that service reports. Nothing here accesses the folder itself. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { tryReadJson } from '../../util/files.ts';
import { binPath, type Program } from '../../host/program.ts';

/** The result of a check. The service mounts the folder only while `path`, `owner`, `mountPoint` and `submounts` still hold. */
export interface DataFolder {
  readonly given: string;
  /** Without symbolic links. */
  readonly path: string;
  readonly isWritable: boolean;
  readonly owner: number;
  readonly mountPoint: string;
  readonly submounts: readonly string[];
  /** The host's ids whose permissions apply. */
  readonly uid: number;
  readonly gid: number;
  /** Those ids for people, such as `the user ann`. */
  readonly account: string;
}

/** The folders of a host that keep a cluster's stored data, and its state until the next boot. */
export interface DataHome {
  readonly state: string;
  readonly run: string;
}

interface FolderState {
  readonly folder: DataFolder;
  readonly isMounted: boolean;
  /** Completes a sentence about the folder. Empty if it is healthy, or is being mounted for the first time. */
  readonly problem: string;
}

export const recordFile = ({ state }: DataHome): string => join(state, 'data-folders.json');
export const recordedFolders = (home: DataHome): readonly DataFolder[] => tryReadJson(recordFile(home)) ?? [];
const folderStates = ({ run }: DataHome): readonly FolderState[] => tryReadJson(join(run, 'data/.folders.json')) ?? [];

/**
 * Returns the program that keeps the data folders mounted.
 * @param storageDirs the folders that the host's containers bind
 */
export function dataProgram(sourceDir: string, home: DataHome, storageDirs: readonly string[]): Program {
  const script = binPath(sourceDir, 'keep_data_folders.py');
  return { command: ['/usr/bin/env', 'python3', '-BES', '-Xutf8', script, recordFile(home), join(home.run, 'data'), ...storageDirs] };
}

/** Whether the service has mounted exactly the recorded folders, or has reported why it cannot. */
export function isSettled(home: DataHome): boolean {
  const settled = folderStates(home).flatMap(({ folder, isMounted, problem }) => (isMounted || problem !== '' ? folder : []));
  return isDeepStrictEqual(settled, recordedFolders(home));
}

export function dataProblems(home: DataHome): readonly string[] {
  const states = folderStates(home);
  return recordedFolders(home).flatMap(({ given }) => {
    const { problem = '', isMounted = false } = states.find(({ folder }) => folder.given === given) ?? {};
    return isMounted && problem === '' ? [] : `the data folder "${given}" ${problem || 'is not mounted'}`;
  });
}

/** Returns the recorded folders as the setting lists them. */
export const recordedEntries = (home: DataHome): readonly string[] =>
  recordedFolders(home).map(({ given, isWritable }) => (isWritable ? `${given}:rw` : given));

export const describeFolder = ({ given, isWritable, account }: DataFolder): string =>
  `${given} (${isWritable ? `writable as ${account}; deletions are permanent` : `read-only, as ${account}`})`;
