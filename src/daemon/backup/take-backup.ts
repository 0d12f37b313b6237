/** One backup of the daemon's cluster. The daemon relays the files from a container, which never sees the repository's credentials. */
import type { AnyMachineSnapshot } from 'xstate';
import type { RepositoryAccess } from '../../adapters/backup/access.ts';
import { readFolderAccounts } from '../../adapters/backup/folder-accounts.ts';
import { clusterIdOf, readHostFiles } from '../../adapters/backup/host-files.ts';
import type { ClusterState } from '../../adapters/backup/manifest.ts';
import { archiveFromNode } from '../../adapters/backup/node-archive.ts';
import { BackupRepository, type ArchiveSource } from '../../adapters/backup/repository.ts';
import { exportSecrets } from '../../adapters/backup/stored-secrets.ts';
import type { SshOptions } from '../../adapters/ssh/connection.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import { snapshotKey } from '../../adapters/store/key-file.ts';
import { isSameCluster, type Backup, type BackupResult, type ClusterIdentity } from '../../domain/backup/backups.ts';
import { RegentError } from '../../domain/errors.ts';
import { fence } from '../../domain/fence.ts';
import { changedAtRunTime } from '../../domain/settings/origins.ts';
import { isActiveFollower } from '../../domain/monitoring/status.ts';
import type { ContainerContext } from '../../machines/containers/container.context.ts';
import type { DaemonContext } from '../context.ts';
import { failoversSecret } from '../history/store.ts';
import { historySecret } from './history.ts';

const identityOf = ({ settings }: DaemonContext): ClusterIdentity => ({ cluster: settings.name, clusterId: clusterIdOf(settings.keyFile) });

export const listRepository = (access: RepositoryAccess, signal: AbortSignal): Promise<readonly Backup[]> =>
  new BackupRepository(access, signal).list();

export async function listOwn(daemon: DaemonContext, access: RepositoryAccess, signal: AbortSignal): Promise<readonly Backup[]> {
  const identity = identityOf(daemon);
  return (await listRepository(access, signal)).filter((backup) => isSameCluster(backup, identity));
}

export function removeOwn(daemon: DaemonContext, access: RepositoryAccess, id: string, signal: AbortSignal): Promise<Backup> {
  return fencedRepository(daemon, access, signal).remove(id, identityOf(daemon));
}

const fencedRepository = ({ store }: DaemonContext, access: RepositoryAccess, signal: AbortSignal): BackupRepository =>
  fence(new BackupRepository(access, signal), store, ['list', 'readManifest', 'readArchive']);

export interface SavedBackup {
  readonly result: BackupResult;
  /** It has listed the backups, which `expire` needs. */
  readonly repository: Pick<BackupRepository, 'expire'>;
}

export async function takeBackup(
  daemon: DaemonContext,
  access: RepositoryAccess,
  signal: AbortSignal,
  { onProgress, ...options }: { readonly mustExist: boolean; readonly isScheduled: boolean; readonly onProgress: (bytes: number) => void },
): Promise<SavedBackup> {
  const { settings } = daemon;
  const warnings = new Set<string>();
  const warn = (message: string): void => void warnings.add(message);
  const archive: ArchiveSource = async function* (stopping) {
    let bytes = 0;
    for await (const chunk of archiveFromNode(chooseSource(daemon), snapshotKey(settings.keyFile), stopping, warn)) {
      onProgress((bytes += chunk.length));
      yield chunk;
    }
  };
  const repository = fencedRepository(daemon, access, signal);
  const backup = await repository.save(identityOf(daemon), archive, () => readState(daemon, warn, signal), options);
  return { result: { ...backup, warnings: [...warnings] }, repository };
}

async function readState(daemon: DaemonContext, warn: (message: string) => void, signal: AbortSignal): Promise<ClusterState> {
  const { settings } = daemon;
  const servers = infraEtcdFrom(settings.infraEtcd, settings);
  const secrets = await exportSecrets({ servers, clusterName: settings.name, keyFile: settings.keyFile });
  return {
    ...(await readHostFiles({ ...settings, ...changedAtRunTime(daemon.status()) }, warn, settings.readDeployed?.())),
    ...(await readFolderAccounts(settings.keyFile, warn, signal)),
    secrets: Object.fromEntries(Object.entries(secrets).filter(([name]) => name !== historySecret && name !== failoversSecret)),
  };
}

/**
 * Chooses the container to back up from, and returns its SSH options. Prefers a follower, to spare the kernels. The choice is random, so
 * that one broken container cannot fail every retry.
 */
function chooseSource(daemon: DaemonContext): SshOptions {
  const { containers } = daemon.status();
  const followers = containers.filter(isActiveFollower);
  const chosen = followers[Math.floor(Math.random() * followers.length)] ?? containers.find(({ etcdMember }) => etcdMember === 'leader');
  const fingerprint = Object.values(daemon.actor.getSnapshot().children)
    .map((child) => (child?.getSnapshot() as AnyMachineSnapshot | undefined)?.context as Partial<ContainerContext> | undefined)
    .find((context) => context?.address === chosen?.address && context?.containerId === chosen?.containerId)?.hostKeyFingerprint;
  if (chosen?.address == null || fingerprint == null)
    throw new RegentError('REGENT_NOT_NOW', 'no container is ready to be backed up', { next: 'Run `./regent status`.' });
  const privateKeys = daemon.authority.daemonKeys.map(({ privateKey }) => privateKey);
  return { host: chosen.address, port: 22, username: 'root', privateKeys, fingerprint };
}
