/** The state of a CephFS. No manager runs, so it comes from the daemons themselves. */
import type { Obstacle } from '../../domain/monitoring/obstacle.ts';
import { tryRead } from '../../util/files.ts';
import type { Replica, Space } from '../storage.ts';
import { askCluster, askProgram, type Command } from './commands.ts';
import { fullRatio } from './config.ts';
import { daemonName, replicasOf, spaceFile, type CephHost, type ServiceKind } from './host.ts';

export const pools = ['metadata', 'data'] as const;
export const groupsPerPool = 8;
/** For each request, because a probe's requests add up on a busy host. A hanging program must fail it before the metrics give up. */
const requestTimeoutMs = 3_000;

export interface OsdMap {
  readonly osds: readonly { readonly osd: number; readonly uuid: string; readonly up: 0 | 1; readonly up_from: number }[];
}

interface FileSystemMap {
  readonly standbys: readonly { readonly name: string }[];
  readonly filesystems: readonly { readonly mdsmap: { readonly info: Readonly<Record<string, { name: string; state: string }>> } }[];
}

interface PlacementGroup {
  readonly state: string;
  readonly info: { readonly stats: { readonly avail_no_missing: readonly string[]; readonly stat_sum: { num_objects_degraded: number } } };
}

/** Ceph numbers the pools from 1. */
const groupQueries: readonly Command[] = pools.flatMap((_, pool) =>
  Array.from({ length: groupsPerPool }, (_group, group) => ({ prefix: 'pg', cmd: 'query', pgid: `${pool + 1}.${group}` })),
);

const isClean = ({ state }: PlacementGroup): boolean => /\bactive\b/.test(state) && /\bclean\b/.test(state);
const backlogOf = (groups: readonly PlacementGroup[]): number =>
  groups.reduce((sum, { info }) => sum + Math.max(1, info.stats.stat_sum.num_objects_degraded), 0);

export async function readReplica(host: CephHost): Promise<Replica> {
  const ask = <Reply>(kind: ServiceKind, command: Command): Promise<Reply | null> =>
    askProgram<Reply>(host, kind, command, AbortSignal.timeout(requestTimeoutMs));
  const stateOf = async (kind: ServiceKind, prefix: string): Promise<string | undefined> =>
    (await ask<{ readonly state: string }>(kind, { prefix }))?.state;
  try {
    const [monitor, store, metadata] = await Promise.all([
      stateOf('mon', 'mon_status'),
      stateOf('osd', 'status'),
      stateOf('mds', 'status'),
    ]);
    const groups: (PlacementGroup | null)[] = [];
    // A store answers only for the groups that it coordinates.
    for (const query of groupQueries) groups.push(await ask<PlacementGroup>('osd', query));
    return {
      isOnline: ['leader', 'peon'].includes(monitor ?? '') && store === 'active' && metadata?.startsWith('up:') === true,
      pendingHeals: backlogOf(groups.filter((group) => group !== null).filter((group) => !isClean(group))),
    };
  } catch {
    return { isOnline: false, pendingHeals: 0 };
  }
}

/** See `Storage.problem`. */
export async function clusterProblem(host: CephHost, leaving?: string): Promise<Obstacle | null> {
  const staying = replicasOf(host).filter(({ name }) => name !== leaving);
  const [{ quorum_names: quorum }, { osds }, { filesystems, standbys }] = await askCluster<
    [{ readonly quorum_names: readonly string[] }, OsdMap, FileSystemMap]
  >(host, [{ prefix: 'quorum_status' }, { prefix: 'osd dump' }, { prefix: 'fs dump' }]);
  const servers = Object.values(filesystems[0]?.mdsmap.info ?? {});
  for (const member of staying) {
    if (!quorum.includes(daemonName(member))) return `the monitor on ${member.name} is not in the quorum`;
    if (!osds.some(({ osd, up }) => osd === member.replica && up === 1)) return `the store on ${member.name} is offline`;
    if (![...servers, ...standbys].some(({ name }) => name === daemonName(member)))
      return `the metadata server on ${member.name} is offline`;
  }
  if (!servers.some(({ state }) => state === 'up:active')) return 'no metadata server is active yet';

  const groups = await askCluster<readonly PlacementGroup[]>(host, groupQueries);
  const isComplete = (group: PlacementGroup): boolean =>
    isClean(group) ||
    (leaving !== undefined && staying.every(({ replica }) => group.info.stats.avail_no_missing.includes(String(replica))));
  const backlog = backlogOf(groups.filter((group) => !isComplete(group)));
  return backlog === 0 ? null : { message: `the storage is recovering (objects that lack a copy: ${backlog})`, backlog };
}

/** The space that files may use in this host's store; `null` until the store has measured it. */
export async function measureStore(host: CephHost, signal: AbortSignal): Promise<Space | null> {
  type Counters = { readonly osd?: { readonly stat_bytes: number; readonly stat_bytes_avail: number } };
  const { osd } = (await askProgram<Counters>(host, 'osd', { prefix: 'perf dump', logger: 'osd' }, signal)) ?? {};
  if (osd === undefined || osd.stat_bytes === 0) return null;
  const totalBytes = Math.floor(osd.stat_bytes * fullRatio);
  return { totalBytes, freeBytes: Math.max(0, totalBytes - (osd.stat_bytes - osd.stat_bytes_avail)) };
}

/** What the keeper has last written for the client. */
export function readSpace(host: CephHost): Space | null {
  const [totalBytes, freeBytes] = tryRead(spaceFile(host))?.split(' ').map(Number) ?? [];
  return totalBytes === undefined || freeBytes === undefined ? null : { totalBytes, freeBytes };
}
