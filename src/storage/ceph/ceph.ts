/** CephFS with three replicas. Each has a monitor, a store and a metadata server, and every host has a client and a keeper. */
import { join } from 'node:path';
import { shellQuote } from '../../util/shell.ts';
import type { Storage, StorageService } from '../storage.ts';
import { configOf, tuning } from './config.ts';
import { createFileSystem, createMonitor, createStore, removeDepartedMonitors } from './create.ts';
import { clusterProblem, readReplica, readSpace } from './health.ts';
import { configFile, daemonName, hostFile, keyringFile, type CephHost, type ServiceKind } from './host.ts';
import { keyringOf, type CephKeys } from './keys.ts';

/** The mode also runs `bin/keep-storage.ts` on `hostFile(host)`. The share is mounted only once that keeper runs. */
export function cephStorage(host: CephHost, keys: CephKeys): Storage {
  const { self, storeMib, folders } = host;
  const serve = join(folders.programs, 'serve.sh');
  const options = (id: string): readonly string[] => [`--conf=${configFile(host)}`, `--id=${id}`];
  const service = (kind: ServiceKind, description: string, id: string, ...args: readonly string[]): StorageService => ({
    name: `ceph-${kind}`,
    description,
    command: [serve, folders.run, kind, ...args, ...options(id)],
    restartOn: [tuning],
  });
  // A restart invalidates open files, so the client gets a new root or configuration only with its next mount.
  const mountScript = join(folders.config, 'mount.sh');
  const mountCommand = [serve, folders.run, 'client', folders.share, ...options('share')];
  const hasReplica = self.replica !== null;
  return {
    files: [
      { path: configFile(host), content: configOf(host) },
      { path: keyringFile(host), content: keyringOf(host, keys) },
      { path: mountScript, content: `exec ${mountCommand.map(shellQuote).join(' ')}\n` },
      { path: hostFile(host), content: `${JSON.stringify(host)}\n` },
    ],
    servers: hasReplica
      ? [
          service('mon', 'Ceph monitor', daemonName(self)),
          service('osd', 'Ceph store', String(self.replica), join(folders.data, 'osd'), String(storeMib)),
          service('mds', 'Ceph metadata server', daemonName(self)),
        ]
      : [],
    mount: { name: 'share', description: 'Shared storage', command: ['/bin/sh', mountScript], restartOn: [] },
    removeDeparted: () => removeDepartedMonitors(host),
    async create(start, report) {
      if (!hasReplica) return;
      await createMonitor(host);
      await start('ceph-mon');
      if (await createStore(host, keys)) report(`created a store of ${storeMib} MiB`);
    },
    async configure(report) {
      if (await createFileSystem(host)) report('created the file system');
    },
    replica: async () => (hasReplica ? readReplica(host) : null),
    space: () => readSpace(host),
    problem: async (leaving) => (hasReplica ? clusterProblem(host, leaving) : null),
  };
}
