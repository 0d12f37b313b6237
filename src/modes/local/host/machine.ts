/**
 * Host resources that all local clusters share, such as folders that programs expect. The original state is recorded before it is changed,
 * and restored when the last cluster is removed.
 */
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { removeIfEmpty } from '../../../util/files.ts';
import { tryCommand } from '../../../util/process.ts';
import { isMountPoint } from './mounts.ts';

const root = '/run/regent';
const forwardSwitch = '/proc/sys/net/ipv4/ip_forward';
/** The original value of ip_forward. Only earlier releases, which enabled forwarding on every link, write this file. */
const formerForward = `${root}/.ip_forward`;
/** Lists the folders that Regent created, one per line. */
const createdFoldersFile = `${root}/.folders`;
/** Exists if /run/netns was not a mount point before Regent ran. The first `ip netns add` makes it one. */
const namespacesUnmounted = `${root}/.netns`;
const namespaces = '/run/netns';

/** Mount points for the agents' private folders. They belong to no single cluster. */
const expectedFolders = ['/run/calico', '/var/lib/calico', '/run/mesos'];

/** The caller must hold `machineLock`. */
export function prepareMachine(): void {
  mkdirSync(root, { recursive: true });
  for (const folder of expectedFolders) {
    if (existsSync(folder)) continue;
    appendFileSync(createdFoldersFile, `${folder}\n`);
    mkdirSync(folder, { recursive: true });
  }
  if (!isMountPoint(namespaces) && !existsSync(namespacesUnmounted)) writeFileSync(namespacesUnmounted, '');
}

/** Describes the shared folders that are missing. Changes nothing. */
export function missingSharedFolders(): readonly string[] {
  return expectedFolders.filter((folder) => !existsSync(folder)).map((folder) => `the folder ${folder}`);
}

/** Restores the host's original state if no cluster is left. The caller must hold `machineLock`. */
export async function restoreMachine(): Promise<void> {
  const isLast = !existsSync(root) || readdirSync(root).every((entry) => entry.startsWith('.'));
  if (isLast && existsSync(root)) {
    if (existsSync(formerForward)) writeFileSync(forwardSwitch, readFileSync(formerForward, 'utf8').trim());
    if (existsSync(createdFoldersFile))
      for (const folder of readFileSync(createdFoldersFile, 'utf8').split('\n'))
        if (expectedFolders.includes(folder)) removeIfEmpty(folder);
    if (existsSync(namespacesUnmounted) && isMountPoint(namespaces) && readdirSync(namespaces).length === 0) {
      // The unmount is not forced, because another program may be creating a namespace.
      await tryCommand('umount', [namespaces]);
      removeIfEmpty(namespaces);
    }
    for (const marker of [formerForward, createdFoldersFile, namespacesUnmounted]) rmSync(marker, { force: true });
  }
  for (const folder of [root, '/var/lib/regent', '/var/log/regent']) removeIfEmpty(folder);
}
