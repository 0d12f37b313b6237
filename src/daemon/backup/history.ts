/** The latest backup results. They are stored like a secret, because only secrets outlive `down` in the infra etcd. */
import type { ClusterStore } from '../../ports/cluster-store.ts';
import type { BackupHistory, SchedulerOptions } from './scheduler.ts';

export const historySecret = 'backup-history';

export function historyIn(store: Pick<ClusterStore, 'secret' | 'replaceSecret'>): Pick<SchedulerOptions, 'loadHistory' | 'saveHistory'> {
  return {
    loadHistory: async () => JSON.parse(await store.secret(historySecret, () => Promise.reject(new Error('no history')))) as BackupHistory,
    saveHistory: (history) => store.replaceSecret(historySecret, JSON.stringify(history)),
  };
}
