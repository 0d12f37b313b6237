/** Decides which folders of this host the containers get. Changes nothing, and never hangs on a folder. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { UsageError } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { dataPathOf, isWritableEntry } from '../../domain/settings/data-entries.ts';
import type { DataFolder } from './folder.ts';
import { resultOf } from '../../util/process.ts';

export interface CheckRequest {
  readonly entry: string;
  readonly settings: Settings;
  /** The option --config. */
  readonly config?: unknown;
}

/** An unsuitable folder must never be shown. Any other failure may be temporary. */
export type CheckResult =
  | { readonly folder: DataFolder }
  | { readonly message: string; readonly next: string; readonly isUnsuitable: boolean };

const checkTimeoutMs = 15_000;

async function check(request: CheckRequest): Promise<CheckResult> {
  const child = spawn(process.execPath, [join(import.meta.dirname, 'check-main.ts')]);
  const { exitCode, stdout, stderr } = await resultOf(child, { input: JSON.stringify(request), timeoutMs: checkTimeoutMs });
  // A process that waits for a FUSE server can outlast SIGKILL.
  child.unref();
  if (exitCode === 0) return JSON.parse(stdout) as CheckResult;
  return { message: `data: cannot check "${dataPathOf(request.entry)}": ${stderr.trim()}`, next: 'Check its mount.', isUnsuitable: false };
}

const isSameFolder = (one: DataFolder, other: DataFolder): boolean =>
  one.path === other.path && one.owner === other.owner && one.mountPoint === other.mountPoint;

/**
 * Checks the setting `data`. A recorded folder that is unavailable or has been exchanged keeps its record, so it neither stops the cluster
 * from starting nor shows files that the operator has not chosen. Its service reports it, and mounts it when it is back.
 *
 * @param isConfirmed whether the operator names the folders now, and so accepts a change of the mounts inside them
 * @throws {UsageError} if a folder is unsuitable, or a new one is unavailable
 */
export async function chooseDataFolders(
  settings: Settings,
  recorded: readonly DataFolder[],
  { config, isConfirmed = true }: { readonly config?: unknown; readonly isConfirmed?: boolean } = {},
): Promise<readonly DataFolder[]> {
  const folders = await Promise.all(
    (settings.data ?? []).map(async (entry) => {
      const former = recorded.find(({ given, isWritable }) => given === dataPathOf(entry) && isWritable === isWritableEntry(entry));
      const result = await check({ entry, settings, config });
      if ('folder' in result) return former === undefined || (isConfirmed && isSameFolder(former, result.folder)) ? result.folder : former;
      if (former === undefined || result.isUnsuitable) throw new UsageError(result.message, { next: result.next });
      return former;
    }),
  );
  for (const outer of folders) {
    const inner = folders.find((other) => other !== outer && (isInside(outer, other.path) || isInside(outer, other.given)));
    if (inner !== undefined)
      throw new UsageError(`data: "${inner.given}" overlaps "${outer.given}"`, { next: 'Give folders that do not contain each other.' });
  }
  return folders;
}

/** Whether a path names the folder, or something in it. Compares only text. */
export const isInside = (folder: DataFolder, path: string): boolean =>
  [folder.given, folder.path].some((top) => `${path}/`.startsWith(`${top}/`));
