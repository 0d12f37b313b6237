/** Retries for probes on a busy host, where a timeout may mean that this process stalled and not that the member is down. */
import { poll, retry } from '../../util/wait.ts';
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
      statuses(endpoints, timeoutMs) {
        const isComplete = ({ length }: readonly unknown[]): boolean => length >= endpoints.length;
        // Poll all members again, so that the statuses describe the same moment.
        return poll(() => etcd.statuses(endpoints, timeoutMs), isComplete, retryForMs, retryIntervalMs);
      },
      members: (endpoints) => retry(() => etcd.members(endpoints), retryForMs, retryIntervalMs),
      putThroughOneGetThroughAll: (endpoints, key, value) =>
        retry(() => etcd.putThroughOneGetThroughAll(endpoints, key, value), retryForMs, retryIntervalMs),
    },
  };
}
