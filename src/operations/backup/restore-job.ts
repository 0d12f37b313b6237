/** The steps of a restore that do not depend on the kind of deployment. */
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RepositoryAccess } from '../../adapters/backup/access.ts';
import { fileFlags } from '../../adapters/backup/host-files.ts';
import { markSecret } from '../../adapters/ssh/jobs.ts';
import { accountsSecret, type Manifest } from '../../adapters/backup/manifest.ts';
import type { BackupRepository } from '../../adapters/backup/repository.ts';
import { restoreShare, type ShareOptions } from '../../adapters/backup/restore-share.ts';
import type { Backup } from '../../domain/backup/backups.ts';
import { isFile, replaceFile } from '../../util/files.ts';
import { Progress, warn, type Output } from '../../util/output.ts';
import { describeBackup, formatSize } from './format.ts';

export interface RestoreJob {
  /** The name of the restored cluster. */
  readonly name: string;
  readonly access: RepositoryAccess;
  readonly repository: BackupRepository;
  readonly backup: Backup;
  readonly manifest: Manifest;
}

export interface RestoredSettings {
  readonly values: Record<string, string>;
  /** The files to write, by path. */
  readonly files: Map<string, Buffer>;
}

/**
 * Adapts the backup's settings to this machine, and writes nothing. A named file keeps its path if it is there unchanged; else its copy
 * goes into `folder`. If the backup came from the configured repository, that setting follows the location and credentials used now.
 */
export function relocateSettings(
  { manifest, access }: Pick<RestoreJob, 'manifest' | 'access'>,
  folder: string,
  output: Output,
): RestoredSettings {
  const values = { ...manifest.settings };
  // The folder may hold newer work, or belong to another user on this machine.
  delete values['notebook-dir'];
  // The same paths may hold other files on this machine.
  if (values['data'] !== undefined) warn(output, `the setting data is not restored. It was "${values['data']}"`);
  delete values['data'];
  const contents = new Map(Object.entries(manifest.settingFiles).map(([flag, base64]) => [flag, Buffer.from(base64, 'base64')]));
  if (values['backup-repository'] === manifest.repository) {
    values['backup-repository'] = access.location;
    contents.set('backup-password-file', Buffer.from(`${access.password}\n`));
    const lines = Object.entries(access.variables).map(([name, value]) =>
      value.includes("'") ? `${name}="${value}"\n` : `${name}='${value}'\n`,
    );
    if (lines.length > 0 || 'backup-credentials-file' in values) contents.set('backup-credentials-file', Buffer.from(lines.join('')));
  }
  const files = new Map<string, Buffer>();
  for (const flag of fileFlags) {
    const path = values[flag];
    const content = contents.get(flag);
    // Files under /run and in the state folders of other clusters do not last.
    if (content === undefined || (path !== undefined && !/^\/(run|var\/lib\/regent)\//.test(path) && hasContent(path, content))) continue;
    values[flag] = join(folder, flag);
    files.set(join(folder, flag), content);
    if (!output.quiet && !output.json) output.err(`regent: ${flag} is now ${join(folder, flag)}\n`);
  }
  return { values, files };
}

export const hasContent = (path: string, content: Buffer): boolean => isFile(path) && readFileSync(path).equals(content);

/** Replaces the file atomically. */
export function writePrivateFile(path: string, content: Buffer | string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  replaceFile(path, content, { mode: 0o600, flush: true });
}

export function announceRestore({ backup, manifest }: RestoreJob, output: Output): void {
  if (!output.quiet && !output.json) output.err(`regent: restoring ${describeBackup(backup)}\n`);
  warnOfRestoredState(manifest, output);
}

export function warnOfRestoredState({ secrets }: Manifest, output: Output): void {
  const advice = 'Check `./regent users list`, and end the old sessions with `./regent rotate --token`';
  if (accountsSecret in secrets)
    warn(output, `users who were removed after this backup return, with their passwords and tokens. ${advice}`);
  if (markSecret in secrets)
    warn(output, 'any jobs are paused, because the original cluster may still run them. See `./regent jobs list`, and resume them');
}

export function restoreFiles(job: RestoreJob, share: string, output: Output, options: ShareOptions = {}): Promise<void> {
  const folder = job.manifest.settings['notebook-dir'];
  if (folder !== undefined && options.hasNotebooks !== false)
    warn(output, `the notebooks from "${folder}" go to the share, because no empty folder is named with --notebook-dir`);
  return withArchive(job, 'files and etcd snapshot', output, (archive) => restoreShare(share, job.backup.id, archive, options));
}

/** Runs a phase that reads the backup's archive, and shows its progress and its warnings. */
export async function withArchive(
  { repository, backup, manifest }: RestoreJob,
  title: string,
  output: Output,
  work: (archive: () => AsyncIterable<Buffer>) => Promise<readonly string[]>,
): Promise<void> {
  const progress = new Progress(output);
  async function* archive(): AsyncGenerator<Buffer> {
    let bytes = 0;
    let shownPercent = 0;
    for await (const chunk of repository.readArchive(backup, manifest)) {
      bytes += chunk.length;
      const percent = Math.floor((100 * bytes) / backup.bytes);
      if (percent > shownPercent) progress.detail(`${percent} % of ${formatSize(backup.bytes)}`);
      shownPercent = percent;
      yield chunk;
    }
  }
  for (const warning of await progress.phase(title, () => work(archive))) warn(output, warning);
}
