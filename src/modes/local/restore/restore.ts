/** Restores a backup as a local cluster. No daemon starts until the files, the etcd snapshot and the secrets are in place. */
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { translateHistory } from '../../../adapters/backup/file-access.ts';
import { translateAccounts } from '../../../adapters/backup/folder-accounts.ts';
import { archiveNotebooks, finishFolderRestore, requireEmptyFolder, restoreFolder } from '../../../adapters/backup/restore-folder.ts';
import { finishShareRestore } from '../../../adapters/backup/restore-share.ts';
import { importSecrets } from '../../../adapters/backup/stored-secrets.ts';
import { RegentError } from '../../../domain/errors.ts';
import { hint, nameHints } from '../../../domain/hint.ts';
import { givenValues, readSettings } from '../../../domain/settings.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import { storageToRestore } from '../share/choose-folder.ts';
import { mergeKeepingStorage } from '../share/setting.ts';
import { readDescription, readFormerDescription, clusterPaths, type LocalCluster } from '../description.ts';
import { arrangeNotebooks, unlinkNotebooks } from '../notebook-dir/link.ts';
import { notebookMountOf } from '../notebook-dir/mount.ts';
import { checkNotebookDir } from '../notebook-dir/start.ts';
import { withLock } from '../../../util/lock.ts';
import { writeSavedSettings } from '../settings/saved-settings.ts';
import { keyPath } from '../access/cluster-files.ts';
import { withClusterName, warn, printResult, type Output } from '../../../util/output.ts';
import { sourcesOf } from '../../../config/sources.ts';
import { startCluster } from '../lifecycle/start.ts';
import { describeBackup } from '../../../operations/backup/format.ts';
import {
  announceRestore,
  relocateSettings,
  restoreFiles,
  withArchive,
  writePrivateFile,
  type RestoreJob,
} from '../../../operations/backup/restore-job.ts';
import { readRestoreRecord, restoreRecordPath, type RestoreRecord } from './record.ts';
import { unfinishedRestore } from './start-checks.ts';
import { openBackup, type RestoreRequest } from '../../../operations/backup/open-backup.ts';
import { requireRoot } from '../../../util/require-root.ts';
import { exitOnInterrupt } from '../../../util/interrupted.ts';
import type { Options } from '../../../config/options.ts';
import { labUrl, withToken } from '../../../daemon/lab-url.ts';
import { backupPrograms, provideNeeds } from '../../../host/needs/needs.ts';
import { checkHostFor, clusterPrograms } from '../../../host/needs/cluster-host.ts';
import { settingsToRestore } from './settings.ts';

/** @throws {RegentError} `REGENT_CLUSTER_EXISTS` or `REGENT_RESTORE_UNFINISHED`, before anything is changed */
export async function restoreLocally(request: RestoreRequest, output: Output): Promise<void> {
  requireRoot();
  checkHostFor('restore');
  // The backup's settings determine the other needs.
  await provideNeeds({ programs: { ...clusterPrograms, ...backupPrograms } }, output);
  const job = await openBackup(request, output, (name) => readRestoreRecord(name)?.backupId);
  exitOnInterrupt(output.err, 'Repeat the command to continue.');
  await restoreJob(job, { ...request.options, name: job.name }, withClusterName(output, job.name, process.env));
}

async function restoreJob(job: RestoreJob, options: Options, output: Output): Promise<void> {
  try {
    await withLock(`the restore of ${job.name}`, 0, () => restoreAndStart(job, options, output));
  } catch (error) {
    // The name may come from the backup, and a hint without it would address another cluster.
    if (error instanceof RegentError && error.next !== undefined) Object.assign(error, { next: nameHints(error.next, job.name) });
    throw error;
  }
}

async function restoreAndStart(job: RestoreJob, options: Options, output: Output): Promise<void> {
  const { name, backup } = job;
  const step = nextStep(job);
  requireSameDestination(job, options);
  if (step === 'data') await writeStateFolder(job, options, output);
  else output.err('regent: an earlier attempt has restored the data; starting the cluster\n');
  announceRestore(job, output);
  const beforeDaemon = (cluster: LocalCluster): Promise<void> => restoreData(job, cluster, step, output);
  const { settings, status, token } = await startCluster(options, output, { beforeDaemon });
  rmSync(restoreRecordPath(name), { force: true });
  if (status.etcdRestore?.snapshot === null)
    throw new RegentError('REGENT_BACKUP_DAMAGED', `the files are restored, but etcd is empty: ${status.etcdRestore.skipped.join('; ')}`);
  const jupyterUrl = withToken(labUrl(settings), token);
  const text = `\nRestored ${describeBackup(backup)}.\n\nJupyter    ${jupyterUrl}\n\nCheck it with ${hint('verify', name)}.`;
  printResult(output, { name, backup, jupyterUrl, token }, text);
}

function nextStep({ name, backup }: RestoreJob): RestoreRecord['step'] {
  const record = readRestoreRecord(name);
  if (record?.backupId === backup.id) return record.step;
  if (record !== null && record.step !== 'start') throw unfinishedRestore(name, record.backupId);
  const { state } = clusterPaths(name);
  if (readDescription(name) === null && !(existsSync(state) && hasFiles(state, `${restoreRecordPath(name)}.new`))) return 'data';
  throw new RegentError('REGENT_CLUSTER_EXISTS', `the cluster ${name} already has data on this machine`, {
    next: `Restore beside it with --from ${backup.cluster} --name NEW, or delete it first with ${hint('down --purge', name)}.`,
  });
}

/** The parts that an earlier attempt has restored lack the notebooks, or include them. */
function requireSameDestination({ name, backup }: RestoreJob, options: Options): void {
  const record = readRestoreRecord(name);
  if (record?.backupId !== backup.id || record.notebookDir === readSettings(sourcesOf(options, process.env)).notebookDir) return;
  const began = record.notebookDir === undefined ? 'without --notebook-dir' : `with --notebook-dir "${record.notebookDir}"`;
  throw new RegentError('REGENT_RESTORE_UNFINISHED', `the restore of ${name} began ${began}`, {
    next: `Repeat that command, or discard the cluster with ${hint('down --purge', name)}.`,
  });
}

/** Whether the folder contains any file but `ignored`. Empty folders do not count: a purge leaves those on which disks are mounted. */
function hasFiles(folder: string, ignored: string): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) => {
    const path = join(folder, entry.name);
    return entry.isDirectory() ? hasFiles(path, ignored) : path !== ignored;
  });
}

function recordStep({ name, backup }: RestoreJob, step: RestoreRecord['step'], notebookDir: string | undefined): void {
  writePrivateFile(restoreRecordPath(name), JSON.stringify({ backupId: backup.id, step, notebookDir } satisfies RestoreRecord));
}

async function writeStateFolder(job: RestoreJob, options: Options, output: Output): Promise<void> {
  const { name, manifest } = job;
  const paths = clusterPaths(name);
  const { values, files } = relocateSettings(job, join(paths.state, 'restored'), output);
  const sources = sourcesOf(options, process.env, { isApplied: true });
  const { settings, defaults } = await settingsToRestore(job, values, givenValues(sources), output);
  // Rejects invalid options while nothing is written yet.
  const begun = readFormerDescription(name);
  const merged = mergeKeepingStorage(sources, options, { saved: settings, defaults, running: {} }, begun);
  await storageToRestore(merged.settings, options, job.backup);
  const folder = await checkNotebookDir(merged);
  if (folder !== undefined) requireEmptyFolder(folder.path, readRestoreRecord(name)?.backupId);
  files.set(keyPath(name), Buffer.from(manifest.keyFile, 'base64'));
  for (const [file, base64] of Object.entries(manifest.tlsFiles)) files.set(join(paths.state, 'tls', file), Buffer.from(base64, 'base64'));
  mkdirSync(dirname(paths.state), { recursive: true });
  recordStep(job, 'data', folder?.given);
  for (const [path, content] of files) writePrivateFile(path, content);
  const { requirements } = manifest.settingFiles;
  const imageInputs = requirements === undefined ? {} : { requirements: Buffer.from(requirements, 'base64').toString() };
  const { storage: _replaced, ...others } = settings;
  writeSavedSettings(paths, {
    settings: { ...others, ...(merged.settings.storage !== undefined && { storage: merged.settings.storage }) },
    defaults,
    addresses: manifest.addresses,
    imageInputs,
  });
}

async function restoreData(job: RestoreJob, cluster: LocalCluster, step: RestoreRecord['step'], output: Output): Promise<void> {
  const [agent] = cluster.agents;
  if (step === 'start' || agent === undefined) return;
  const { share } = agentFolders(cluster, agent);
  const { notebookDir: folder } = cluster;
  if (step === 'data') {
    await importSecrets({ servers: cluster.infraEtcd, clusterName: job.name, keyFile: keyPath(job.name) }, job.manifest.secrets);
    // In the backup of a share, hard links may cross the border of the notebooks, so it can only be extracted whole.
    const isSplit = folder !== undefined && 'notebook-dir' in job.manifest.settings;
    unlinkNotebooks(share);
    if (folder === undefined) await restoreFiles(job, share, output);
    else {
      const ids = await translateAccounts(job.manifest, folder);
      await restoreFiles(job, share, output, { hasNotebooks: !isSplit, adapt: (copy) => translateHistory(copy, ids) });
      await withArchive(job, 'notebook folder', output, (archive) =>
        restoreFolder(folder, notebookMountOf(agent), job.backup.id, isSplit ? archive : () => archiveNotebooks(share), ids),
      );
    }
    for (const note of arrangeNotebooks(cluster)) warn(output, note);
    recordStep(job, 'cleanup', folder?.given);
  }
  if (folder !== undefined) await finishFolderRestore(folder, job.backup.id);
  await finishShareRestore(share);
  recordStep(job, 'start', folder?.given);
}
