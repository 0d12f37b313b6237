/** The description of a local cluster (rig.json). Code outside `src/modes/local` learns the cluster's layout only from it. */
import { mkdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { EtcdServers } from '../../adapters/clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { formats, requireKnownFormat, withCeph, withFolder, withStorage } from '../../domain/formats.ts';
import { isClusterName } from '../../domain/settings.ts';
import { writeDurably, tryReadJson } from '../../util/files.ts';

export const stateRoot = '/var/lib/regent';

export interface LocalAgent {
  /** `agent1`, `agent2`, … */
  readonly name: string;
  readonly address: string;
  /** Path of its network namespace. */
  readonly netns: string;
  /** The folder that containers bind: it holds the mounted shared storage as `share`. */
  readonly storageDir: string;
  readonly workDir: string;
  readonly cniConfigDir: string;
}

export interface HostGroup {
  readonly name: string;
  readonly gid: number;
}

/** A folder of the host that is Jupyter's root, as it was when the cluster started. */
export interface NotebookDir {
  /** The value of the setting. */
  readonly given: string;
  /** Without symbolic links. */
  readonly path: string;
  /** The owner and group of the files that containers create. */
  readonly uid: number;
  readonly gid: number;
  /** The owner's other groups. Absent if the file system cannot map them, or if they were not recorded. */
  readonly groups?: readonly HostGroup[];
  /** Where its file system is mounted. */
  readonly mountPoint: string;
  /** `DEVICE:INODE`, which holds until a reboot. */
  readonly identity: string;
}

/** A folder of the host that holds the share as `share`. */
export interface StorageFolder {
  /** The value of the setting. */
  readonly given: string;
  /** Without symbolic links. */
  readonly path: string;
  /** Where the share's file system is mounted. */
  readonly mountPoint: string;
}

export interface LocalCluster {
  /** Version of the state folder, as stored. Use `formatOf`, since it may be absent. */
  readonly format?: number | string;
  /** Whether the cluster was started from a versioned copy. */
  readonly isVersioned?: boolean;
  readonly name: string;
  readonly runDir: string;
  readonly stateDir: string;
  readonly logDir: string;
  /** `unix://…` */
  readonly dockerHost: string;
  readonly bridge: string;
  /** The host's address on the bridge. */
  readonly hostAddress: string;
  readonly subnet: string;
  readonly pool: string;
  /** Name of the CNI network. */
  readonly network: string;
  readonly infraEtcd: EtcdServers;
  /** Whether Regent runs the Mesos masters and agents, or the user does. */
  readonly mesos: 'embedded' | 'external';
  /** The embedded master's URL, or `zk://…`. With an external Mesos, a URL at which all agents could reach the user's master. */
  readonly mesosMaster: string;
  /** URLs of the embedded masters. */
  readonly masters: readonly string[];
  /** `host:port` of each ZooKeeper server. Empty with a single master. */
  readonly zookeeper: readonly string[];
  readonly image: string;
  readonly calicoBinDir: string;
  readonly agents: readonly LocalAgent[];
  readonly notebookDir?: NotebookDir;
  /** The user's folder for the share. Use `shareOf`. */
  readonly storage?: StorageFolder;
  /**
   * The share in the state folder. With `replicated`, or if this and `storage` are absent, the cluster still has GlusterFS, as up to
   * release 0.8.0. Its next start moves the files to a folder.
   */
  readonly ownShare?: 'folder' | 'ceph' | 'replicated';
  /** The setting `storage-size`, in MiB. */
  readonly storageSize?: number;
  /** Absent with `egress-mode: proxy`. */
  readonly egressMode?: 'routed';
}

export interface ClusterPaths {
  readonly run: string;
  readonly state: string;
  readonly log: string;
}

/**
 * Returns a cluster's run, state and log folders.
 * @throws {RegentError} `REGENT_NAME` for an invalid name. With `''` or `..`, `down` would delete the folders of all clusters
 */
export function clusterPaths(name: string): ClusterPaths {
  if (!isClusterName(name)) throw new RegentError('REGENT_NAME', `"${name}" is not a valid cluster name`);
  return { run: `/run/regent/${name}`, state: join(stateRoot, name), log: `/var/log/regent/${name}` };
}

/** Whether users may mount their own disk at this path: the state root, a cluster's state folder, or a direct child of one. */
export function isUserMountPath(path: string): boolean {
  const below = relative(stateRoot, path).split('/');
  return below[0] !== '..' && below.length <= 2;
}

/** The description of a cluster that is fully or partly up; otherwise `null`. */
export function readDescription(name: string): LocalCluster | null {
  return parseDescriptionFile(join(clusterPaths(name).run, 'rig.json'));
}

/** The description from the cluster's last start. Its addresses are reused if they are free. */
export function readFormerDescription(name: string): LocalCluster | null {
  return parseDescriptionFile(join(clusterPaths(name).state, 'rig.json'));
}

/** Version of the state folder. Without a stored version, format 1 is recognized by its plain list of infra etcd endpoints. */
export function formatOf(cluster: LocalCluster): number | string {
  return cluster.format ?? (Array.isArray(cluster.infraEtcd) ? 1 : 2);
}

/**
 * Checks the format of a cluster's state folder.
 * @throws {RegentError} `REGENT_UNKNOWN_FORMAT` if a newer release wrote the state of that cluster
 */
export function requireKnownState(name: string): void {
  for (const cluster of [readDescription(name), readFormerDescription(name)])
    if (cluster !== null) requireKnownFormat('stateFolder', formatOf(cluster), `the state folder ${clusterPaths(name).state}`);
}

/** Reads a rig.json of any release. Returns `null` if the file is missing or is not JSON. */
export function parseDescriptionFile(file: string): LocalCluster | null {
  const cluster = tryReadJson<Omit<LocalCluster, 'masters' | 'zookeeper'>>(file);
  // An earlier release had a single master, and stored neither `masters` nor `zookeeper`.
  return cluster && { masters: cluster.mesos === 'embedded' ? [cluster.mesosMaster] : [], zookeeper: [], ...cluster };
}

/** @param folders default: both copies, which makes the cluster count as up */
export function writeDescription(cluster: LocalCluster, folders: readonly string[] = [cluster.runDir, cluster.stateDir]): void {
  const version = formats.stateFolder;
  const suffixes = { folder: withFolder, ceph: withCeph, replicated: undefined };
  const format = (cluster.storage === undefined ? cluster.ownShare && suffixes[cluster.ownShare] : withStorage)?.(version) ?? version;
  for (const folder of folders) {
    mkdirSync(folder, { recursive: true });
    writeDurably(join(folder, 'rig.json'), `${JSON.stringify({ ...cluster, format }, null, 1)}\n`, 0o644);
  }
}

/** The folder that the cluster's runit supervisor watches. */
export const servicesFolder = (cluster: Pick<LocalCluster, 'runDir'>): string => join(cluster.runDir, 'service');
