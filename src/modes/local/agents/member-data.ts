/** The folder in which the containers' etcd members keep their data. The agents share one disk, so every container sees all logs. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { memberDataName } from '../../../domain/mesos/task-info.ts';
import { command } from '../../../util/process.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import { isMountPoint } from '../host/mounts.ts';

const mounter = join(import.meta.dirname, '../../../storage/mount-member-data.sh');

export const memberDataFolder = (stateDir: string): string => join(stateDir, memberDataName);
export const memberDataMountOf = ({ storageDir }: LocalAgent): string => join(storageDir, memberDataName);

/** Idempotent. The agent's storage folder must be mounted. */
export async function mountMemberData({ stateDir, runDir }: LocalCluster, agent: LocalAgent): Promise<void> {
  const target = memberDataMountOf(agent);
  if (isMountPoint(target)) return;
  // Release 0.8.0 made the storage folder read-only without this mount point. A private bind mount of its parent reaches beneath that.
  if (!existsSync(target))
    await command('unshare', ['--mount', 'sh', '-ec', 'mount --no-mtab --bind "$0" "$0"; mkdir -p "$1"', runDir, target]);
  await command('sh', [mounter, memberDataFolder(stateDir), agent.storageDir]);
}
