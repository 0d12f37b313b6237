/** What backups require of a local cluster's start. */
import { rmSync } from 'node:fs';
import { configuredAccess, refuseContainerFiles, refusePurgedPath, requirePasswordFile } from '../../../adapters/backup/access.ts';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { readRestoreRecord, restoreRecordPath } from './record.ts';

/** Reads the files only when a backup setting is given: a file that is lost later fails the backups, but not the cluster. */
export async function checkBackupSettings({ settings, explicit, inherited }: MergedSettings): Promise<void> {
  const given = Object.keys(explicit).filter((flag) => flag.startsWith('backup-') && !(flag in inherited));
  if (settings.backupRepository === undefined) return;
  const passwordFile = requirePasswordFile(settings);
  if (given.length > 0) await refuseContainerFiles((await configuredAccess(settings)).location, passwordFile);
  if (given.includes('backup-password-file')) await refusePurgedPath(passwordFile, 'the backup password file');
}

/**
 * Lets a normal start take over from a restore that has all of its data in place.
 *
 * @throws {RegentError} `REGENT_RESTORE_UNFINISHED` if data is still missing
 */
export function concludeRestore(name: string): void {
  const record = readRestoreRecord(name);
  if (record === null) return;
  if (record.step !== 'start') throw unfinishedRestore(name, record.backupId);
  rmSync(restoreRecordPath(name));
}

export function unfinishedRestore(name: string, backupId: string): RegentError {
  return new RegentError('REGENT_RESTORE_UNFINISHED', `the restore of ${name} from the backup ${backupId} has not finished`, {
    next: `Repeat that restore command, or discard the cluster with ${hint('down --purge', name)}.`,
  });
}
