/** A local cluster's settings, and the plan derived from them: names, folders and addresses that are free on this host. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { chooseNet, type ListedNetwork } from '../../../domain/egress/own-networks.ts';
import { MachineError, RegentError, UsageError } from '../../../domain/errors.ts';
import { isClusterName } from '../../../domain/settings.ts';
import { isEmbeddedCalico } from '../../../host/calico.ts';
import type { Runtime } from '../../../host/program.ts';
import { formatNet, parseNet, parseRoutes, type TakenNet } from '../network/addresses.ts';
import {
  readFormerDescription,
  readDescription,
  clusterPaths,
  type LocalCluster,
  type NotebookDir,
  type StorageFolder,
} from '../description.ts';
import { accessOf } from '../../../adapters/clients/etcd-json.ts';
import { infraEtcdOf } from '../control-plane/infra-etcd.ts';
import { findShare, type ShareChoice } from '../share/choice.ts';
import { zooKeeperServers } from '../control-plane/zookeeper.ts';
import { contains, formatAddress, overlaps, type Network } from '../../../util/ipv4.ts';

/** The settings that determine a cluster's names, folders and addresses. */
export interface ClusterLayout {
  readonly name: string;
  readonly agents: number;
  /** Default: a free network. */
  readonly pool: string | undefined;
  /** What `egress` lists, and what the host has routes to. A network that Regent chooses avoids both if it can. */
  readonly destinations?: { readonly listed: readonly ListedNetwork[]; readonly routed: readonly Network[] };
  readonly calicoBinDir: string;
  readonly imageTag: string;
  /** Whether the cluster's programs are in this command's versioned copy, which `provisionCluster` then creates. */
  readonly isVersioned?: boolean;
  /** Whether Regent runs the Mesos masters and agents, or the user does. */
  readonly mesos: 'embedded' | 'external';
  /** The number of embedded Mesos masters. Default: 1. */
  readonly masters?: 1 | 3;
  /** Default: as before, or `routed` for a new cluster. */
  readonly egressMode?: 'routed' | 'proxy' | undefined;
  /** A cluster that is up keeps the one that it has. */
  readonly notebookDir?: NotebookDir | undefined;
  /** The user's folder for the share. A cluster that is up keeps the share that it has. */
  readonly storage?: StorageFolder | undefined;
  /** Whether the setting `storage` is `replicated`. */
  readonly isReplicated?: boolean;
  readonly storageSize?: number | undefined;
}

export interface LocalSettings extends ClusterLayout, Runtime {
  /** An archive with `imageTag`, for `docker load`. */
  readonly imagePath: string;
  readonly etcdProgram: string;
  /** The number of standby daemons. Default: 0. */
  readonly standbys?: number;
  /** Resources that each agent offers. */
  readonly agentCpus: number;
  readonly agentMemMib: number;
}

/** The service names of the cluster's daemons. Any of them may be the active one. */
export const daemonNames = (standbys = 0): readonly string[] => [
  'daemon',
  ...Array.from({ length: standbys }, (_, k) => `daemon-${k + 2}`),
];

/** The Mesos masters' ports on the host's bridge address. */
export const masterPorts = ({ masters = 1 }: Pick<LocalSettings, 'masters'>): readonly number[] =>
  Array.from({ length: masters }, (_, k) => 5050 + k);

/** The host state that a plan depends on. */
export interface HostState {
  /** The cluster of this name, if it is fully or partly up. */
  readonly standing: LocalCluster | null;
  /** The cluster as it was last started. Its addresses are reused if they are free. */
  readonly former: LocalCluster | null;
  /** The networks that the host and other clusters use. */
  readonly taken: readonly TakenNet[];
  /** The share that an earlier start left. Default: that of the description. */
  readonly found?: ShareChoice | null;
}

/**
 * Plans a local cluster without creating anything.
 *
 * @throws {UsageError} if a requested network is in use, or a setting differs from that of the running cluster
 */
export function planCluster(
  settings: ClusterLayout,
  { standing, former, taken, found = standing ?? former }: HostState = readSurroundings(settings.name),
): LocalCluster {
  const { run, state, log } = clusterPaths(settings.name);
  if (standing !== null) refuseOtherSettings(settings, standing);
  const free = (cidr: string | undefined, among: readonly TakenNet[]): string | undefined =>
    cidr === undefined || findOverlap(cidr, among) !== undefined ? undefined : cidr;

  // The chosen subnet must not overlap a pool that the user requested.
  const requested = settings.pool === undefined ? [] : [{ ...parseNet(settings.pool), by: `--pool ${settings.pool}` }];
  const { listed = [], routed = [] } = settings.destinations ?? {};
  const avoided = [...listed, ...routed];
  // No setting names the subnet, so it gives way to a destination by itself.
  const formerSubnet = former === null || listed.some((each) => contains(parseNet(former.subnet), each)) ? undefined : former.subnet;
  const subnet = standing?.subnet ?? free(formerSubnet, [...taken, ...requested]) ?? choose([...taken, ...requested], 50, 24, avoided);
  const takenToo = [...taken, { ...parseNet(subnet), by: `the bridge of ${settings.name} itself` }];
  if (standing === null && settings.pool !== undefined) refuseOverlap(settings.pool, takenToo);
  const pool = standing?.pool ?? settings.pool ?? free(former?.pool, takenToo) ?? choose(takenToo, 60, 16, avoided);

  const { base } = parseNet(subnet);
  const hostAddress = formatAddress(base + 1);
  const masters = masterPorts(settings).map((port) => `http://${hostAddress}:${port}`);
  const zookeeper = settings.mesos === 'embedded' && masters.length > 1 ? zooKeeperServers(hostAddress) : [];
  const { notebookDir, storage, storageSize } = standing ?? settings;
  const previous = standing ?? former;
  const egressMode = settings.egressMode ?? (previous === null && found === null ? 'routed' : previous?.egressMode);
  const wanted = settings.isReplicated === true ? 'ceph' : found === null ? 'folder' : found.ownShare;
  const ownShare = standing !== null ? standing.ownShare : storage === undefined ? wanted : undefined;
  return {
    ...((standing ?? settings).isVersioned === true && { isVersioned: true }),
    ...(ownShare !== undefined && { ownShare }),
    ...(storageSize !== undefined && { storageSize }),
    ...(egressMode === 'routed' && { egressMode }),
    ...(notebookDir !== undefined && { notebookDir }),
    ...(storage !== undefined && { storage }),
    name: settings.name,
    runDir: run,
    stateDir: state,
    logDir: log,
    dockerHost: `unix://${run}/docker.sock`,
    bridge: linkName(settings.name, 'b'),
    hostAddress,
    subnet: formatNet(parseNet(subnet)),
    pool: formatNet(parseNet(pool)),
    network: settings.name,
    infraEtcd: infraEtcdOf({ runDir: run, stateDir: state, hostAddress }, 'root'),
    mesos: settings.mesos,
    mesosMaster: zookeeper.length > 0 ? `zk://${zookeeper.join(',')}/mesos` : (masters[0] ?? ''),
    masters: settings.mesos === 'embedded' ? masters : [],
    zookeeper,
    image: settings.imageTag,
    calicoBinDir: settings.calicoBinDir,
    agents: Array.from({ length: settings.agents }, (_, k) => {
      const name = `agent${k + 1}`;
      return {
        name,
        address: formatAddress(base + 11 + k),
        netns: `/var/run/netns/${settings.name}-${name}`,
        storageDir: join(run, 'agents', name, 'storage'),
        workDir: join(state, 'agents', name, 'mesos'),
        cniConfigDir: join(run, 'agents', name, 'cni'),
      };
    }),
  };
}

/** Rejects changes to settings that are fixed while the cluster is up. */
function refuseOtherSettings(settings: ClusterLayout, standing: LocalCluster): void {
  if (accessOf(standing.infraEtcd).login === undefined)
    throw new RegentError(
      'REGENT_OLDER_CONTAINERS',
      `the cluster ${settings.name} was started by an older release, whose infra etcd has no authentication`,
      {
        next: 'Run `./regent down`, then repeat this command. Data and settings are kept.',
      },
    );
  const requested: (readonly [string, string | undefined, string])[] = [
    ['--agents', String(settings.agents), String(standing.agents.length)],
    ['--pool', settings.pool === undefined ? undefined : formatNet(parseNet(settings.pool)), standing.pool],
    ['--egress-mode', settings.egressMode, standing.egressMode ?? 'proxy'],
  ];
  const calico = [settings.calicoBinDir, standing.calicoBinDir] as const;
  // Each version has its own path to the embedded Calico.
  if (!calico.every(isEmbeddedCalico)) requested.push(['--calico-bin', ...calico]);
  if (settings.mesos === 'embedded') requested.push(['--masters', String(settings.masters ?? 1), String(standing.masters.length)]);
  if (settings.mesos !== standing.mesos) {
    throw new UsageError(
      `--mesos: the cluster ${settings.name} ` +
        (standing.mesos === 'embedded' ? 'uses the embedded Mesos' : 'was created for an external Mesos'),
      {
        next:
          `${standing.mesos === 'embedded' ? 'Omit --mesos' : 'Pass --mesos URL'}, run \`./regent down\` first, ` +
          'or create another cluster with --name.',
      },
    );
  }
  for (const [flag, wanted, now] of requested) {
    if (wanted !== undefined && wanted !== now) {
      throw new UsageError(`${flag}: the cluster ${settings.name} has ${now}, not ${wanted}`, {
        next: `Use ${flag} ${now}, run \`./regent down\` first, or create another cluster with --name.`,
      });
    }
  }
}

function findOverlap(cidr: string, taken: readonly TakenNet[]): TakenNet | undefined {
  return taken.find((net) => overlaps(net, parseNet(cidr)));
}

function refuseOverlap(cidr: string, taken: readonly TakenNet[]): void {
  const overlap = findOverlap(cidr, taken);
  if (overlap === undefined) return;
  throw new UsageError(`--pool: ${cidr} overlaps ${formatNet(overlap)}, which is ${overlap.by}`, {
    next: 'Pass an unused network. If --pool is neither given nor saved, Regent picks one.',
  });
}

function choose(taken: readonly TakenNet[], first: number, bits: number, avoided?: readonly Network[]): string {
  const net = chooseNet(taken, first, bits, avoided);
  if (net === null)
    throw new MachineError(`no private IPv4 network of ${2 ** (32 - bits)} addresses is free on this machine`, {
      next: 'Check `ip route`, then pass --pool.',
    });
  return formatNet(net);
}

/** A link name that is stable and unique per cluster. Linux allows 15 characters, so the cluster's name is hashed. */
export function linkName(cluster: string, part: string): string {
  return `rg${createHash('sha256').update(cluster).digest('hex').slice(0, 8)}${part}`;
}

export const isClusterLink = (link: string): boolean => /^rg[0-9a-f]{8}/.test(link);

function readSurroundings(name: string): HostState {
  return { standing: readDescription(name), former: readFormerDescription(name), taken: takenNets(name), found: findShare(name) };
}

/** The networks used by the host's addresses and routes, and by other clusters. */
function takenNets(name: string): readonly TakenNet[] {
  const own = linkName(name, '');
  const addresses = Object.entries(networkInterfaces())
    .filter(([link]) => !link.startsWith(own))
    .flatMap(([link, list]) =>
      (list ?? [])
        .filter(({ family, cidr }) => family === 'IPv4' && cidr !== null)
        .map(({ cidr, address }) => ({ ...parseNet(cidr ?? ''), by: `the network of ${link} (${address})` })),
    );
  const routes = parseRoutes(readFileSync('/proc/net/route', 'utf8'))
    .filter(({ link }) => !link.startsWith(own))
    .map(({ base, bits, link }) => ({ base, bits, by: `routed to ${link}` }));
  const rigs = otherClusters(name).flatMap((cluster) => [
    { ...parseNet(cluster.subnet), by: `the bridge of the cluster ${cluster.name}` },
    { ...parseNet(cluster.pool), by: `the pool of the cluster ${cluster.name}` },
  ]);
  return [...addresses, ...routes, ...rigs];
}

export function otherClusters(name: string): readonly LocalCluster[] {
  const folders = ['/run/regent', '/var/lib/regent'].filter((folder) => existsSync(folder));
  const names = new Set(folders.flatMap((folder) => readdirSync(folder)).filter((other) => other !== name && isClusterName(other)));
  return [...names].flatMap((other) => readDescription(other) ?? readFormerDescription(other) ?? []);
}

/** Throws if the given pool, or every pool that Regent could choose, overlaps a network in use. */
export function checkPool(name: string, pool: string | undefined): void {
  if (pool === undefined) choose(takenNets(name), 60, 16);
  else refuseOverlap(pool, takenNets(name));
}

/** A small unused network, for a cluster without containers. */
export const smallPool = (name: string): string => choose(takenNets(name), 60, 24);
