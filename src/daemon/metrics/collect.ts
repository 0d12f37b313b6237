/** The daemon's Prometheus metrics. */
import { EtcdClients } from '../../adapters/etcd/clients.ts';
import { measureMember } from '../../adapters/etcd/measure.ts';
import { etcdLimits } from '../../domain/etcd/etcd-limits.ts';
import { catalog, eventCodes } from '../../domain/events/catalog.ts';
import { rolloutPhases } from '../../domain/changes/rollout.ts';
import { version } from '../../util/installation.ts';
import { Scrape } from '../../util/metrics-registry.ts';
import type { DaemonContext } from '../context.ts';
import type { StoredNode } from '../stored-nodes.ts';
import type { Counters } from './counters.ts';

/** Below Prometheus' default scrape timeout, so that a hanging disk does not hide the other metrics. */
const collectorTimeoutMs = 4_000;

/** Returns a function that collects the metrics. A standby reports only on itself. */
export function createCollector(daemon: DaemonContext, counters: Counters): () => Promise<string> {
  const clients = new EtcdClients(daemon.etcdAuthority);

  const attempt = <T>(collector: string, work: Promise<T>): Promise<T | null> =>
    new Promise<T>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('timed out')), collectorTimeoutMs);
      void work.then(resolve, reject).finally(() => clearTimeout(timer));
    }).catch((error: unknown) => {
      daemon.log.warn({ err: error, collector }, 'cannot collect metrics');
      return null;
    });

  // The last known containers are reused, so that a slow infra etcd does not drop the quorum metric and resolve its alert.
  let lastNodes: readonly StoredNode[] | null = null;
  return async () => {
    const isActive = daemon.store.holdsLease();
    const [nodes, extras] = await Promise.all([
      isActive ? attempt('etcd', daemon.storedNodes()) : null,
      Promise.all(
        [...(isActive ? daemon.collectors : [])].map(async ([collector, collect]) => ({
          collector,
          add: await attempt(collector, collect()),
        })),
      ),
    ]);
    const scrape = new Scrape(daemon.settings.name);
    scrape.gauge('regent_build_info', "Regent's version.", [[{ version }, 1]]);
    scrape.gauge('regent_daemon_active', 'Whether this daemon holds the lease.', isActive);
    scrape.gauge(
      'regent_certificate_expiry_timestamp_seconds',
      'Expiry of the TLS certificate in use.',
      daemon.tls && daemon.tls.expiresMs / 1000,
    );
    scrape.counter('regent_failovers_total', 'Unplanned moves of Jupyter to another container.', counters.failovers);
    scrape.counter('regent_switchovers_total', 'Moves of Jupyter for a switchover, a rollout or a drain.', counters.switchovers);
    scrape.counter(
      'regent_events_total',
      'Events by code.',
      eventCodes.map((code) => [{ code, severity: catalog[code].severity }, counters.events.get(code) ?? 0]),
    );
    scrape.gauge('regent_collector_success', 'Whether a group of metrics could be collected.', [
      [{ collector: 'etcd' }, !isActive || nodes !== null],
      ...extras.map(({ collector, add }) => [{ collector }, add !== null] as const),
    ]);
    for (const { add } of extras) add?.(scrape);
    if (isActive) addCluster(scrape, daemon);
    lastNodes = nodes ?? lastNodes;
    if (isActive && lastNodes !== null) await addEtcd(scrape, clients, lastNodes);
    return scrape.text();
  };
}

function addCluster(scrape: Scrape, daemon: DaemonContext): void {
  const { whole, tags, size, snapshots, backup, applied, rollout, containers } = daemon.status();
  const quotaBytes = applied && etcdLimits(applied.memMib, daemon.settings.etcdQuota).quotaMib * 1024 ** 2;
  scrape.gauge('regent_cluster_healthy', 'Whether nothing is left to repair.', whole);
  scrape.gauge('regent_cluster_paused', 'Whether repair and failover are suspended.', tags.includes('paused'));
  scrape.gauge('regent_cluster_size', 'The desired number of containers.', size);
  scrape.gauge(
    'regent_rollout_phase',
    '1 for the phase of the latest rollout.',
    rolloutPhases.map((phase) => [{ phase }, phase === rollout?.phase]),
  );
  const kernels = containers.flatMap((container) => container.kernels ?? []);
  scrape.gauge('regent_kernels', 'Kernels in all containers, by state.', [
    [{ state: 'busy' }, kernels.filter(({ busy }) => busy).length],
    [{ state: 'idle' }, kernels.filter(({ busy }) => !busy).length],
  ]);
  scrape.gauge('regent_mesos_subscribed', 'Whether the daemon is subscribed to a Mesos master.', tags.includes('subscribed'));
  scrape.gauge('regent_etcd_quota_bytes', 'The size above which etcd refuses puts.', quotaBytes);
  scrape.gauge(
    'regent_etcd_snapshot_timestamp_seconds',
    'Time of the newest etcd snapshot.',
    snapshots[0] && Date.parse(snapshots[0].takenAt) / 1000,
  );
  scrape.gauge('regent_backup_interval_seconds', 'Interval of scheduled backups.', backup?.intervalMs && backup.intervalMs / 1000);
  scrape.gauge(
    'regent_backup_last_success_timestamp_seconds',
    'Time of the last backup; 0 if there is none.',
    (backup?.lastSuccess?.atMs ?? 0) / 1000,
  );
}

async function addEtcd(scrape: Scrape, clients: EtcdClients, nodes: readonly StoredNode[]): Promise<void> {
  const measured = await Promise.all(nodes.map(async (node) => ({ node, member: await measureMember(clients, node) })));
  clients.close();
  // A replaced container and its successor share a slot for a moment.
  const members = [...new Map(measured.flatMap(({ node, member }) => (member === null ? [] : [[String(node.slot), member] as const])))];
  scrape.gauge(
    'regent_etcd_has_quorum',
    'Whether etcd completes a linearizable read.',
    measured.some(({ member }) => member?.hasQuorum),
  );
  scrape.gauge('regent_etcd_members_responding', 'etcd members that report their status.', members.length);
  scrape.gauge(
    'regent_etcd_used_bytes',
    "A member's database without free pages.",
    members.map(([slot, { usedBytes }]) => [{ slot }, usedBytes]),
  );
  scrape.gauge(
    'regent_etcd_file_bytes',
    "A member's database file.",
    members.map(([slot, { fileBytes }]) => [{ slot }, fileBytes]),
  );
}
