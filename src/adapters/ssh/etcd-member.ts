/** The commands that start, recover, snapshot and restore the etcd member of a container. */
import { RegentError } from '../../domain/errors.ts';
import type { MemberLog } from '../../domain/etcd/member-log.ts';
import { clientUrlOf, peerUrlOf } from '../../domain/etcd/membership.ts';
import type { HostLogs } from '../../domain/etcd/seed-plan.ts';
import type { EtcdSeed, Snapshot } from '../../domain/etcd/snapshots.ts';
import type { EtcdStart, Node, NodeShell } from '../../ports/node-shell.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';

type EtcdCommands = Pick<
  NodeShell,
  | 'startEtcd'
  | 'rebuildEtcd'
  | 'probeEtcd'
  | 'readEtcdDisk'
  | 'listDeadMembers'
  | 'saveDeadMember'
  | 'readEtcdUsage'
  | 'listSnapshots'
  | 'saveSnapshot'
  | 'restoreSnapshot'
>;

/** These paths also appear in the image's `etcdctl` wrapper and in etcd/client.py. */
export const etcdFiles = {
  authority: '/etc/regent/etcd_ca.pem',
  own: '/etc/regent/etcd_server.pem',
  root: '/etc/regent/etcd.pem',
  password: '/etc/regent/etcd_password',
} as const;

/** No longer than a recovery polls a silent member anyway, so that a lost host does not delay it. */
const probeMs = 4_000;
const readMs = 9_000;
/** The listing may have to read a large database. */
const listLogsMs = 30_000;
const snapshotsKept = 12;
const python = 'python3 -ISEB /usr/lib/regent/python';
const mib = 1024 ** 2;
/** The margin between Regent's quota and etcd's own. It exceeds what clients can write between two checks. */
const quotaHeadroomMib = 2048;

export function etcdMemberCommands(pool: ConnectionPool, snapshotKey: string): EtcdCommands {
  /** All initial members of a cluster derive their first revision from the same time. */
  let formation = { token: '', atMs: 0 };
  const snapshots = (node: Node, operation: string, command: string, signal: AbortSignal): Promise<string> =>
    pool.run(node, operation, `${python}/regent_snapshot.py ${command}`, signal, `${snapshotKey}\n`);

  return {
    async startEtcd(node, start, signal) {
      const isInitial = start.initialClusterState === 'new';
      if (isInitial && formation.token !== start.clusterToken) formation = { token: start.clusterToken, atMs: Date.now() };
      const command = isInitial ? script('start-etcd', String(formation.atMs)) : script('start-etcd');
      const report = await pool.run(node, 'starting etcd', command, signal, `${snapshotKey}\n${etcdEnvironment(node, start)}`);
      return report.trim() === '' ? null : (JSON.parse(report) as EtcdSeed);
    },

    async rebuildEtcd(node, leaves, signal) {
      return (await pool.run(node, 'forcing a new etcd cluster', script('force-new-cluster', leaves ?? ''), signal)).trim();
    },

    async probeEtcd(node, signal) {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(probeMs)]);
      const state = (await pool.run(node, "checking on etcd's data", script('probe-etcd'), deadline)).trim();
      return state === 'recovering' || state === 'failed' || state === 'absent' ? state : 'present';
    },

    async readEtcdDisk(node, signal) {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(readMs)]);
      const [missingMib, log] = (await pool.run(node, "reading etcd's log", script('read-etcd-disk'), deadline)).trim().split('\n');
      return { missingMib: Number(missingMib), ...(log !== undefined && { log: JSON.parse(log) as MemberLog }) };
    },

    async listDeadMembers(node, signal) {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(listLogsMs)]);
      return JSON.parse(await pool.run(node, "reading the dead members' logs", script('dead-members', 'list'), deadline)) as HostLogs;
    },

    async saveDeadMember(node, taskId, signal) {
      await pool.run(node, 'saving a log as a snapshot', script('dead-members', 'save', taskId), signal, `${snapshotKey}\n`);
    },

    async readEtcdUsage(node, signal) {
      // `timeout` cannot end a process that waits for a hung share.
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(readMs)]);
      const usage = (
        await pool.run(node, 'reading the usage record of etcd', `timeout 8 ${python}/regent_etcd_usage.py; true`, deadline)
      ).trim();
      return usage === 'used' || usage === 'unused' ? usage : 'unknown';
    },

    async listSnapshots(node, signal) {
      return JSON.parse(await snapshots(node, 'listing the snapshots of etcd', 'list', signal)) as readonly Snapshot[];
    },

    async saveSnapshot(node, { isUndo, isFirst }, signal) {
      // A linearizable read makes the member catch up. Without a quorum, what it has is still worth saving.
      await pool.run(node, 'reading from etcd', 'etcdctl --command-timeout=2s get /regent/serves >/dev/null 2>&1; true', signal);
      const command = `save ${isFirst === true ? Number.MAX_SAFE_INTEGER : snapshotsKept}${isUndo ? ' undo' : ''}`;
      return JSON.parse(await snapshots(node, 'taking a snapshot of etcd', command, signal)) as readonly Snapshot[];
    },

    async restoreSnapshot(node, file, signal) {
      if (!/^[\w.-]+$/.test(file)) throw new RegentError('REGENT_NODE_FAILED', 'invalid snapshot name');
      await snapshots(node, 'restoring a snapshot of etcd', `restore ${file}`, signal);
    },
  };
}

function etcdEnvironment(node: Node, start: EtcdStart): string {
  const variables: Readonly<Record<string, string | number>> = {
    ETCD_NAME: start.name,
    ETCD_DATA_DIR: '/var/lib/etcd',
    ETCD_LISTEN_PEER_URLS: peerUrlOf(node.address),
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrlOf(node.address),
    ETCD_LISTEN_CLIENT_URLS: `${clientUrlOf(node.address)},${clientUrlOf('127.0.0.1')}`,
    ETCD_ADVERTISE_CLIENT_URLS: clientUrlOf(node.address),
    ...Object.fromEntries(
      ['ETCD', 'ETCD_PEER'].flatMap((side) => [
        [`${side}_TRUSTED_CA_FILE`, etcdFiles.authority],
        [`${side}_CERT_FILE`, etcdFiles.own],
        [`${side}_KEY_FILE`, etcdFiles.own],
        [`${side}_CLIENT_CERT_AUTH`, 'true'],
      ]),
    ),
    ETCD_INITIAL_CLUSTER: start.initialCluster,
    ETCD_INITIAL_CLUSTER_STATE: start.initialClusterState,
    ETCD_INITIAL_CLUSTER_TOKEN: start.clusterToken,
    ETCD_HEARTBEAT_INTERVAL: start.heartbeatMs,
    ETCD_ELECTION_TIMEOUT: start.electionMs,
    ETCD_LOG_LEVEL: 'warn',
    ETCD_AUTO_COMPACTION_RETENTION: '1h',
    REGENT_ETCD_QUOTA_BYTES: start.limits.quotaMib * mib,
    ETCD_QUOTA_BACKEND_BYTES: (start.limits.quotaMib + quotaHeadroomMib) * mib,
    ETCD_SNAPSHOT_COUNT: start.limits.raftEntries,
    ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES: start.limits.raftEntries,
    // Limit Go's scheduler threads, because spare ones wake up for every heartbeat.
    ...(start.cpus !== undefined && { GOMAXPROCS: start.cpus }),
    GOMEMLIMIT: `${start.limits.heapMib}MiB`,
    // The passwords are random, so a slow hash would only delay logins.
    ETCD_BCRYPT_COST: 4,
  };
  return `${Object.entries(variables)
    .map(([name, value]) => `${name}=${value}`)
    .join('\n')}\n`;
}
