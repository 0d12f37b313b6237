/** The version that a local cluster runs. */
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { installationRoot } from '../../../util/installation.ts';
import { cacheDirectory } from '../../../host/image/image.ts';
import { isBootServiceInstalled } from '../lifecycle/boot-service.ts';
import { clusterPids } from '../host/cgroups.ts';
import { readDescription } from '../description.ts';
import { findShare } from '../share/choice.ts';
import { cephRootName } from '../../../storage/ceph/programs.ts';
import { launcherOf } from '../../../host/versions/contents.ts';
import { versions } from './store.ts';
import { commandVersion, isCommandInCopy } from '../../../host/versions/manifest.ts';

/** `null` if the cluster is stopped, or was started by a release without versioned copies. */
export function runningVersion(name: string): string | null {
  return readDescription(name)?.isVersioned === true && clusterPids(name).length > 0 ? (versions.current(name)?.id ?? null) : null;
}

/** @throws {RegentError} `REGENT_OTHER_VERSION` if the cluster runs another version than this command */
export function requireSameVersion(name: string): void {
  const running = runningVersion(name);
  if (running === null || running === commandVersion()) return;
  throw new RegentError('REGENT_OTHER_VERSION', `the cluster ${name} runs Regent ${running}, but this command is ${commandVersion()}`, {
    next: `Run ${hint('upgrade', name)} first, or use the cluster's own command, ${launcherOf(versions.link(name))}.`,
  });
}

/** Copies this command's installation for the cluster, without selecting it. */
export async function addCommandVersion(name: string): Promise<void> {
  const id = commandVersion();
  await versions.add(name, id, { root: installationRoot, node: process.execPath, etcdFolder: join(cacheDirectory(), 'bin') });
  if (findShare(name)?.ownShare === 'ceph') await versions.addCached(id, join(cacheDirectory(), cephRootName()));
  if (isBootServiceInstalled(name) && !isCommandInCopy()) await versions.sync(id);
}
