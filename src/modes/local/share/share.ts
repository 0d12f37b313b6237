/** The share of a local cluster: a folder of its state directory, the user's folder, or CephFS. */
import type { PartState } from '../../../domain/monitoring/part-state.ts';
import type { Runtime } from '../../../host/program.ts';
import type { Space } from '../../../storage/storage.ts';
import type { LocalCluster } from '../description.ts';
import { glusterShare } from './bricks.ts';
import { cephShare } from './ceph/share.ts';
import { ownStorage, usesGluster } from './choice.ts';
import { folderShare } from './folder.ts';

export interface Share {
  /** Names the kind of share in progress lines. */
  readonly title: string;
  readonly copies: number;
  /** The folder of the host that holds the files; `null` for replicated storage. */
  readonly folder: string | null;
  /** Changes nothing. @throws {UsageError} if the storage does not suit this cluster */
  check(): void;
  /** Reserves the storage. Runs under `machineLock`, before the cluster's description is saved, and throws as `check` does. */
  claim(): void;
  /** Writes its services, and starts none. */
  addServices(services: string, runtime: Runtime): void;
  /** Mounts it on every agent. Idempotent. */
  start(services: string): Promise<void>;
  /** Restores the mounts that something removed, and resolves to the names of their agents. */
  remount(): Promise<readonly string[]>;
  replicaStates(): Promise<readonly PartState[]>;
  /** `null` if it is unknown, or that of a disk of the host. */
  space(): Space | null;
  /** Risks that remain while every replica is online. */
  warnings(): readonly string[];
}

export function shareOf(cluster: LocalCluster): Share {
  if (usesGluster(cluster)) return glusterShare(cluster);
  return cluster.ownShare === 'ceph' ? cephShare(cluster) : folderShare(cluster, cluster.storage ?? ownStorage(cluster.stateDir));
}
