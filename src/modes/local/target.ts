/** The cluster that `up` starts on this machine. Each operation loads its own code, to keep start-up fast. */
import { requireRoot } from '../../util/require-root.ts';
import type { Cluster, Target } from '../../operations/target.ts';
import { readClusterFiles, readConfig } from './access/cluster-files.ts';
import { localCluster } from './cluster.ts';
import { clusterPaths, readFormerDescription } from './description.ts';
import { readSavedSettings, savedSpecs, type SettingValues } from './settings/saved-settings.ts';

export function localTarget(name: string): Target {
  const connect = async (): Promise<Cluster> => localCluster(name);
  const savedSettings = async (): Promise<SettingValues> => readSavedSettings(clusterPaths(name), null).settings;
  return {
    connect,
    async connectForBackup(repository, files) {
      const { cluster } = readClusterFiles(name);
      await (await import('../../adapters/backup/access.ts')).refuseContainerFiles(repository.location, files['password-file']);
      const { notebookDir } = cluster;
      const { refuseRepository } = await import('../../storage/host-folders/named-files.ts');
      const { folder } = (await import('./share/share.ts')).shareOf(cluster);
      if (folder !== null) (await import('./share/choose-folder.ts')).checkAsStorage(() => refuseRepository(folder, repository, files));
      if (notebookDir !== undefined) refuseRepository(notebookDir.path, repository, files);
      (await import('./agents/data-folders.ts')).refuseInDataFolders(name, { repository: repository.location, ...files });
      return await connect();
    },
    readiness: async () =>
      (await import('../../operations/readiness.ts')).readReadiness(connect, () => {
        const { settings } = readClusterFiles(name);
        return { listen: settings['listen'] ?? '', tlsCert: settings['tls-cert'] };
      }),
    logs: async ({ part, ...range }, output) => (await import('./access/logs.ts')).printLocalLogs(name, part, range, output),
    doctor: async (settings, options, output) =>
      (await import('./doctor/settings.ts')).examineLocalCluster({ ...settings, name }, { ...options, name }, output),
    upgrade: async (options, output, approve) => (await import('./upgrade/upgrade.ts')).upgradeLocal(name, options, output, approve),
    restore: async (request, output) => (await import('./restore/restore.ts')).restoreLocally(request, output),
    stop: async (request, output) => (await import('./lifecycle/stop.ts')).stopOnRequest(name, request, output),
    chaos: async ({ fault, count, seed, ...reporter }) =>
      (await import('./chaos/inject.ts')).injectRounds({ cluster: name, count, seed }, fault, reporter),
    async startSettings() {
      requireRoot();
      return readConfig(name) ?? savedSettings();
    },
    async configuredSettings() {
      requireRoot();
      // A name without any cluster gets the usual error.
      const cluster = readFormerDescription(name) ?? readClusterFiles(name).cluster;
      const { settings, defaults, addresses } = readSavedSettings(clusterPaths(name), cluster);
      return {
        applies: (spec) => savedSpecs.includes(spec),
        given: settings,
        defaults: defaults ?? { 'egress-mode': cluster.egressMode ?? 'proxy' },
        running: readConfig(name) ?? { ...addresses, pool: cluster.pool, image: cluster.image },
      };
    },
    savedSettings,
  };
}
