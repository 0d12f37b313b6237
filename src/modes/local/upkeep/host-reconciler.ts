/**
 * Recreates host resources that `up` created and something else removed: a network manager, a firewall reload or a manual cleanup can
 * remove links, addresses, rules, mounts and sysctls.
 *
 * A check is skipped unless the cluster's lock is free, so it never races with `up` or `down`.
 */
import { existsSync, readFileSync } from 'node:fs';
import { ipMonitor, monitorChanges, nftMonitor } from '../../../util/change-monitor.ts';
import { RegentError } from '../../../domain/errors.ts';
import { createEvent, type RegentEvent, type ReportEvent } from '../../../domain/events/catalog.ts';
import { createAgentFolders, missingMounts } from '../agents/agent-mounts.ts';
import type { LocalCluster } from '../description.ts';
import { ensureFirewallOpen } from '../network/firewall.ts';
import { journalOf, type Journal } from '../host/journal.ts';
import { machineLock, withLock } from '../../../util/lock.ts';
import { missingSharedFolders, prepareMachine } from '../host/machine.ts';
import { createNetwork, missingInNetwork } from '../network/network.ts';
import { mountNotebookDir } from '../notebook-dir/mount.ts';
import { shareOf } from '../share/share.ts';

const checkIntervalMs = 4_000;
const legacyTables = '/proc/net/ip_tables_names';

/** A full check starts a dozen processes. The returned function starts none, and tells whether one is needed. */
function monitorHost(): () => boolean {
  const hasNetworkChanged = monitorChanges([ipMonitor('link', 'address', 'route', 'netconf', 'all-nsid'), nftMonitor]);
  let mounts = '';
  return () => {
    const previousMounts = mounts;
    mounts = readFileSync('/proc/self/mountinfo', 'utf8');
    // iptables-legacy sends no notifications.
    const hasLegacyFirewall = existsSync(legacyTables) && readFileSync(legacyTables, 'utf8') !== '';
    return hasNetworkChanged() || mounts !== previousMounts || hasLegacyFirewall || missingSharedFolders().length > 0;
  };
}

/** Runs until the process exits. Reports each repair, and each distinct failure once. */
export function startHostReconciler(cluster: LocalCluster, report: ReportEvent, journal: Journal = journalOf(cluster.name)): void {
  let lastFailure = '';
  const mayHaveChanged = monitorHost();
  let isSettled = false;
  const reconcile = async (): Promise<void> => {
    try {
      if (mayHaveChanged() || !isSettled) {
        const repairs = await repairHostResources(cluster, journal);
        for (const event of repairs ?? []) report(event);
        isSettled = repairs?.length === 0;
      }
      lastFailure = '';
    } catch (error) {
      const reason = error instanceof RegentError ? `${error.message}. ${error.next ?? ''}` : String(error);
      if (reason !== lastFailure) report(createEvent('host.repair_failed', { reason }));
      lastFailure = reason;
      isSettled = false;
    }
    setTimeout(() => void reconcile(), checkIntervalMs);
  };
  void reconcile();
}

/** @returns an event for each repair; `null` if the lock is taken */
export async function repairHostResources(cluster: LocalCluster, journal: Journal): Promise<readonly RegentEvent[] | null> {
  try {
    return await withLock(cluster.name, 0, async () => {
      const missing = [...missingSharedFolders(), ...(await missingInNetwork(cluster)), ...missingMounts(cluster)];
      if (missing.length > 0) {
        await withLock(machineLock, 5_000, () => Promise.resolve(prepareMachine()));
      }
      const opened = missing.length > 0 ? await createNetwork(cluster, journal, false) : await ensureFirewallOpen(cluster, journal, false);
      if (missing.length > 0) await createAgentFolders(cluster, journal);
      const remounted = await shareOf(cluster).remount();
      missing.push(...(await mountNotebookDir(cluster)).map((path) => `the mount ${path}`));
      return [
        ...missing.map((resource) => createEvent('host.resource_restored', { resource })),
        ...opened.map((chain) => createEvent('host.firewall_reopened', { chain })),
        ...remounted.map((agent) => createEvent('host.share_remounted', { agent })),
      ];
    });
  } catch (error) {
    // A running `up` or `down` holds the lock, and makes the repair unnecessary.
    if (error instanceof RegentError && error.code === 'REGENT_BUSY') return null;
    throw error;
  }
}
