/** Retries for probes on a busy host, where a timeout may mean that this process stalled and not that the member is down. */
import { setTimeout as delay } from 'node:timers/promises';
import { retry } from '../../util/wait.ts';
import type { ClusterView } from './cluster-view.ts';

const retryIntervalMs = 100;

/**
 * Wraps the view so that etcd requests are retried until a deadline, a root login is tried twice, and quick probes wait longer.
 *
 * @param retryForMs how long to retry each etcd request; a full check saturates a small host's CPUs
 */
export function withRetries(cluster: ClusterView, retryForMs = 8_000): ClusterView {
  const { etcd } = cluster;
  return {
    ...cluster,
    // All probes run concurrently, and that load alone can make one time out.
    quickProbeTimeoutMs: 12_000,
    asRoot: (address, command) => cluster.asRoot(address, command).catch(() => cluster.asRoot(address, command)),
    etcd: {
      ...etcd,
      async statuses(endpoints, timeoutMs) {
        const deadlineMs = performance.now() + retryForMs;
        for (;;) {
          // Poll all members again, so that the statuses describe the same moment.
          const statuses = await etcd.statuses(endpoints, timeoutMs);
          if (statuses.length >= endpoints.length || performance.now() > deadlineMs) return statuses;
          await delay(retryIntervalMs);
        }
      },
      members: (endpoints) => retry(() => etcd.members(endpoints), retryForMs, retryIntervalMs),
      putThroughOneGetThroughAll: (endpoints, key, value) =>
        retry(() => etcd.putThroughOneGetThroughAll(endpoints, key, value), retryForMs, retryIntervalMs),
    },
  };
}
