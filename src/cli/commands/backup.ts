import type { RepositoryAccess } from '../../adapters/backup/access.ts';
import { BackupRepository } from '../../adapters/backup/repository.ts';
import { createBackup, listBackups } from '../../api/routes/backups.ts';
import type { Backup } from '../../domain/backups.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { describeBackup, formatSize, formatTime } from '../../targets/backup/format.ts';
import { configuredRepository, givenRepository } from '../../targets/backup/repository-options.ts';
import { selectCluster } from '../../targets/selection.ts';
import { findCluster } from '../../targets/find-target.ts';
import { Progress, table, type Output } from '../../util/output.ts';

type Options = Readonly<Record<string, unknown>>;

/** Longer than the daemon waits for the repository. */
const listTimeoutMs = 90_000;

export async function backup([action]: readonly string[], options: Options, output: Output): Promise<number> {
  await (action === 'list' ? list : create)(givenRepository(options, process.env), options, output);
  return 0;
}

async function create(repository: RepositoryAccess | undefined, options: Options, output: Output): Promise<void> {
  const isAdHoc = repository !== undefined && selectCluster(options, process.env).kind === 'deployed';
  if (isAdHoc && repository.location.startsWith('/'))
    throw new UsageError('--repository: a folder would be on whichever host has the active daemon, and be lost with that host', {
      next: 'Give an sftp: or s3: location. For a folder that every control host mounts, set backup-repository and deploy again.',
    });
  const { api } = await findCluster(options, { prefersSocket: isAdHoc });
  const progress = new Progress(output);
  await progress.phase('backup', () =>
    api.stream(createBackup, repository === undefined ? {} : { repository }, ({ bytes, backup: saved }) => {
      if (saved === undefined) return progress.detail(`${formatSize(bytes)} read`);
      progress.end();
      for (const warning of saved.warnings) output.err(`regent: warning: ${warning}\n`);
      output.out(output.json ? `${JSON.stringify(saved)}\n` : `Saved ${describeBackup(saved)}.\n`);
    }),
  );
}

/** A given repository is read directly, because its cluster may be gone. */
async function list(repository: RepositoryAccess | undefined, options: Options, output: Output): Promise<void> {
  const backups = await (repository === undefined ? listConfigured(options) : new BackupRepository(repository).list());
  const rows = backups.map(({ id, cluster, clusterId, atMs, bytes }) => [id, formatTime(atMs), formatSize(bytes), cluster, clusterId]);
  if (output.json) output.out(`${JSON.stringify({ backups })}\n`);
  else output.out(rows.length === 0 ? 'No backups.\n' : `${table([['ID', 'TIME', 'SIZE', 'CLUSTER', 'CLUSTER ID'], ...rows])}\n`);
}

async function listConfigured(options: Options): Promise<readonly Backup[]> {
  try {
    const { api } = await findCluster(options);
    return (await api.call(listBackups, undefined, { timeoutMs: listTimeoutMs })).backups;
  } catch (error) {
    if (!(error instanceof RegentError && (error.code === 'REGENT_NOT_UP' || error.code === 'REGENT_NO_DAEMON'))) throw error;
    const repository = configuredRepository(options, process.env);
    if (repository !== undefined) return new BackupRepository(repository).list();
    throw new RegentError(error.code, error.message, {
      next: 'To read the repository directly, pass --repository and --password-file, or a --config file that sets backup-repository.',
    });
  }
}
