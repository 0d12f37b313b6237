/** The description of a local cluster (rig.json). Code outside `src/targets/local` learns the cluster's layout only from it. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { EtcdServers } from '../../adapters/calico/datastore.ts';
import { RegentError } from '../../domain/errors.ts';
import { formats, requireKnownFormat } from '../../domain/formats.ts';
import { isClusterName } from '../../domain/settings.ts';
import { writeDurably } from '../../util/files.ts';

export const stateRoot = '/var/lib/regent';

export interface RigAgent {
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

export interface RigDescription {
  /** Version of the state folder, as stored. Use `formatOf`, since earlier releases did not write it. */
  readonly format?: number;
  /** Whether the cluster was started from a versioned copy. Absent in earlier releases. */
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
  readonly agents: readonly RigAgent[];
}

export interface RigPaths {
  readonly run: string;
  readonly state: string;
  readonly log: string;
}

/** @throws {RegentError} `REGENT_NAME` for an invalid name. With `''` or `..`, `down` would delete the folders of all clusters */
export function rigPaths(name: string): RigPaths {
  if (!isClusterName(name)) throw new RegentError('REGENT_NAME', `"${name}" is not a valid cluster name`);
  return { run: `/run/regent/${name}`, state: join(stateRoot, name), log: `/var/log/regent/${name}` };
}

/** Whether users may mount their own disk at this path: the state root, a cluster's state folder, or a direct child of one. */
export function isForUsersDisk(path: string): boolean {
  const below = relative(stateRoot, path).split('/');
  return below[0] !== '..' && below.length <= 2;
}

/** The description of a cluster that is fully or partly up; otherwise `null`. */
export function readRig(name: string): RigDescription | null {
  return readDescription(join(rigPaths(name).run, 'rig.json'));
}

/** The description from the cluster's last start. Its addresses are reused, because the GlusterFS volume refers to them. */
export function readFormerRig(name: string): RigDescription | null {
  return readDescription(join(rigPaths(name).state, 'rig.json'));
}

/** Version of the state folder. Without a stored version, format 1 is recognized by its plain list of infra etcd endpoints. */
export function formatOf(rig: RigDescription): number {
  return rig.format ?? (Array.isArray(rig.infraEtcd) ? 1 : 2);
}

/** @throws {RegentError} `REGENT_UNKNOWN_FORMAT` if a newer release wrote the state of that cluster */
export function requireKnownState(name: string): void {
  for (const rig of [readRig(name), readFormerRig(name)])
    if (rig !== null) requireKnownFormat('stateFolder', formatOf(rig), `the state folder ${rigPaths(name).state}`);
}

function readDescription(file: string): RigDescription | null {
  try {
    const rig = JSON.parse(readFileSync(file, 'utf8')) as Omit<RigDescription, 'masters' | 'zookeeper'>;
    // An earlier release had a single master, and stored neither `masters` nor `zookeeper`.
    return { masters: rig.mesos === 'embedded' ? [rig.mesosMaster] : [], zookeeper: [], ...rig };
  } catch {
    return null;
  }
}

export function writeRig(rig: RigDescription): void {
  for (const folder of [rig.runDir, rig.stateDir]) {
    mkdirSync(folder, { recursive: true });
    writeDurably(join(folder, 'rig.json'), `${JSON.stringify({ ...rig, format: formats.stateFolder }, null, 1)}\n`, 0o644);
  }
}

/** The folder that the cluster's runit supervisor watches. */
export const servicesFolder = (rig: Pick<RigDescription, 'runDir'>): string => join(rig.runDir, 'service');
