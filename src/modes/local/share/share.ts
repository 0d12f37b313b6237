/** The share of a local cluster: a folder of its state directory, the user's folder, or a GlusterFS volume. */
import type { PartState } from '../../../domain/monitoring/part-state.ts';
import type { LocalCluster } from '../description.ts';
import { ownStorage, usesGluster } from './choice.ts';
import { folderShare } from './folder.ts';
import { glusterShare } from './gluster/gluster.ts';

export interface Share {
  /** Names the kind of share in progress lines. */
  readonly title: string;
  readonly copies: number;
  /** The folder of the host that holds the files; `null` for GlusterFS. */
  readonly folder: string | null;
  /** The folders of its bricks, if it has any. */
  readonly bricks: readonly string[];
  /** Changes nothing. @throws {UsageError} if the storage does not suit this cluster */
  check(): void;
  /** Reserves the storage. Runs under `machineLock`, before the cluster's description is saved, and throws as `check` does. */
  claim(): void;
  /** Writes its services, and starts none. */
  addServices(services: string): void;
  /** Mounts it on every agent. Idempotent. */
  start(services: string): Promise<void>;
  /**
   * Restores the mounts that something removed, and resolves to the names of their agents.
   * @param suspects state between two calls; while it is not empty, another call is needed
   */
  remount(services: string, suspects: Set<number>): Promise<readonly string[]>;
  brickStates(): Promise<readonly PartState[]>;
  /** Risks that remain while every brick is online. */
  warnings(): readonly string[];
}

export const shareOf = (cluster: LocalCluster): Share =>
  usesGluster(cluster) ? glusterShare(cluster) : folderShare(cluster, cluster.storage ?? ownStorage(cluster.stateDir));
