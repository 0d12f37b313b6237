/** A folder of the host as the share. All agents bind the same mount of it, so they share one page cache and one set of locks. */
import { statSync } from 'node:fs';
import { minFreeMib } from '../../../domain/monitoring/host-health.ts';
import { chownShare } from '../../../host/owned-folder.ts';
import { attempt } from '../../../util/attempt.ts';
import { freeMibAt, syncFolder } from '../../../util/files.ts';
import { command } from '../../../util/process.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import { readFormerDescription, type LocalCluster, type StorageFolder } from '../description.ts';
import { isMountPoint } from '../host/mounts.ts';
import { identityOf, nestedMountWarnings } from '../notebook-dir/mount.ts';
import { isPrivate, refuseClaimedStorage, requireFiles } from './choose-folder.ts';
import { createOwnStorage, sharePath } from './choice.ts';
import { finishSwitch } from './migration.ts';
import { reserveWarnings } from './reserve.ts';
import type { Share } from './share.ts';

export function folderShare(cluster: LocalCluster, storage: StorageFolder): Share {
  const folder = sharePath(storage);
  const check = (): void => refuseClaimedStorage(cluster.name, storage);
  return {
    title: 'a folder',
    copies: 1,
    folder,
    check,
    claim() {
      check();
      const isOwn = cluster.storage === undefined;
      if (isOwn) finishSwitch(cluster.stateDir);
      // Only a new cluster creates the folder. Once a description exists, a missing or empty folder means that the files are elsewhere.
      if (readFormerDescription(cluster.name) !== null) return isOwn ? requireFiles(cluster.name, storage) : undefined;
      if (isOwn) createOwnStorage(cluster.stateDir);
      chownShare(folder);
      for (const path of [folder, storage.path]) syncFolder(path);
    },
    addServices: () => undefined,
    async start() {
      await mountMissing(cluster, storage);
      // A notebook may have removed or locked the notebook folder.
      for (const agent of cluster.agents.slice(0, 1)) chownShare(agentFolders(cluster, agent).share);
    },
    remount: () => mountMissing(cluster, storage),
    replicaStates: () => Promise.resolve([]),
    space: () => null,
    warnings: () => warningsOf(cluster, storage),
  };
}

async function mountMissing(cluster: LocalCluster, storage: StorageFolder): Promise<readonly string[]> {
  const agents = cluster.agents.map((agent) => ({ name: agent.name, ...agentFolders(cluster, agent) }));
  const missing = agents.filter(({ share }) => !isMountPoint(share));
  const source = agents[0]?.rawShare;
  if (missing.length === 0 || source === undefined) return [];
  if (!isMountPoint(source)) {
    requireFiles(cluster.name, storage);
    await command('mount', ['--bind', sharePath(storage), source]);
  }
  // No later mount or unmount may pass between the cluster and the user's own mount.
  await command('mount', ['--make-private', source]);
  await command('mount', ['-o', 'remount,bind,nosuid,nodev', source]);
  for (const { share } of missing) await command('mount', ['--bind', source, share]);
  return missing.map(({ name }) => name);
}

const identityAt = (path: string): string | null => attempt(() => identityOf(statSync(path, { bigint: true })));

function warningsOf(cluster: LocalCluster, storage: StorageFolder): readonly string[] {
  const folder = sharePath(storage);
  const identity = identityAt(folder);
  const mounted = cluster.agents.map((agent) => agentFolders(cluster, agent).share).filter(isMountPoint);
  if (identity === null || mounted.some((share) => identityAt(share) !== identity))
    return [`storage: "${folder}" was moved, deleted or unmounted, and the containers still use the old folder. Put it back`];
  const freeMib = freeMibAt(folder);
  return [
    ...(isPrivate(storage.path) ? [] : [`storage: other accounts can enter "${storage.path}". Give it to root, with mode 700`]),
    ...nestedMountWarnings(folder, 'storage'),
    ...reserveWarnings(cluster, folder),
    ...(freeMib < minFreeMib ? [`storage: only ${freeMib} MiB are free on the disk of "${folder}"`] : []),
  ];
}
