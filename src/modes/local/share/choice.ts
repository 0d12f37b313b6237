/** Which storage a local cluster has, and where its state directory keeps it. */
import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { cacheDirectory } from '../../../host/image/image.ts';
import type { Programs } from '../../../host/needs/needs.ts';
import { hasCeph } from '../../../storage/ceph/programs.ts';
import { readerPrograms } from '../../../storage/glusterfs.ts';
import { syncFolder } from '../../../util/files.ts';
import { clusterPaths, readDescription, readFormerDescription, type LocalCluster, type StorageFolder } from '../description.ts';
import { cephRecordFile } from './ceph/record.ts';

export interface ShareChoice {
  readonly storage?: LocalCluster['storage'] | undefined;
  readonly ownShare?: LocalCluster['ownShare'] | undefined;
}

/** Whether the files have yet to move from GlusterFS to a folder. */
export const usesGluster = ({ storage, ownShare }: ShareChoice): boolean =>
  storage === undefined && (ownShare === undefined || ownShare === 'replicated');

export const sharePath = ({ path }: Pick<StorageFolder, 'path'>): string => join(path, 'share');

/** The file that describes a complete GlusterFS volume. */
export const volumeMarker = (stateDir: string): string => join(stateDir, 'storage.json');

/** The default storage. The share is one level down, so that a user can mount a disk here. */
export function ownStorage(stateDir: string): StorageFolder {
  const path = join(stateDir, 'storage');
  return { given: path, path, mountPoint: '/' };
}

export function createOwnStorage(stateDir: string): void {
  const { path } = ownStorage(stateDir);
  mkdirSync(path, { recursive: true });
  chmodSync(path, 0o700);
  for (const folder of [stateDir, dirname(stateDir)]) syncFolder(folder);
}

/** The storage that an earlier start left; `null` for a new cluster. Without a description, the files decide. */
export function findShare(name: string): ShareChoice | null {
  const { state } = clusterPaths(name);
  const described = readDescription(name) ?? readFormerDescription(name);
  if (described !== null) return described;
  if (existsSync(sharePath(ownStorage(state)))) return { ownShare: 'folder' };
  if (existsSync(cephRecordFile(state))) return { ownShare: 'ceph' };
  return existsSync(volumeMarker(state)) ? {} : null;
}

/** The further programs that the share needs. @param storage the value of the setting */
export function sharePrograms({ name, storage }: { readonly name: string; readonly storage: string | undefined }): Programs {
  if (storage === replicated) return hasCeph(cacheDirectory()) ? {} : { mmdebstrap: 'mmdebstrap' };
  const found = findShare(name);
  return found !== null && usesGluster(found) ? readerPrograms : {};
}
