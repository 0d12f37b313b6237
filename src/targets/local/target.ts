/** The cluster that `up` starts on this machine. Each operation loads its own code, to keep start-up fast. */
import type { Cluster, Target } from '../target.ts';
import { readClusterFiles } from './access/cluster-files.ts';
import { localCluster } from './cluster.ts';
import { clusterPaths } from './description.ts';
import { readSavedSettings } from './saved-settings.ts';

export function localTarget(name: string): Target {
  const connect = async (): Promise<Cluster> => localCluster(name);
  return {
    connect,
    connectForBackup: connect,
    readiness: async () =>
      (await import('../operations/readiness.ts')).readReadiness(connect, () => {
        const { settings } = readClusterFiles(name);
        return { listen: settings['listen'] ?? '', tlsCert: settings['tls-cert'] };
      }),
    logs: async ({ part, ...range }, output) => (await import('./access/logs.ts')).printLocalLogs(name, part, range, output),
    doctor: async (settings, options, output) => (await import('./doctor/settings.ts')).examineLocalCluster(settings, options, output),
    upgrade: async (options, output, approve) => (await import('./upgrade/upgrade.ts')).upgradeLocal(name, options, output, approve),
    restore: async (request, output) => (await import('./restore/restore.ts')).restoreLocally(request, output),
    stop: async (request, output) => (await import('./lifecycle/stop.ts')).stopOnRequest(name, request, output),
    savedSettings: async () => readSavedSettings(clusterPaths(name), null).settings,
  };
}
