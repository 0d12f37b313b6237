/** The files, keys and settings of one local cluster, from its first start to its purge. Select a topic with --test-name-pattern. */
import { after, describe } from 'node:test';
import { downTests, removalTests } from './lifecycle/down.ts';
import { etcdDataTests } from './lifecycle/etcd-data.ts';
import { fileTests } from './lifecycle/files.ts';
import { firstOptions, secondOptions } from './lifecycle/options.ts';
import { quorumTests } from './lifecycle/quorum.ts';
import { settingsTests } from './lifecycle/settings.ts';
import { storageRestartTests } from './lifecycle/storage-restarts.ts';
import { removeCluster, topic } from './test-cluster.ts';

describe('lifecycle', () => {
  after(removeCluster);

  // First, because it needs an etcd to which no user has written.
  topic('quorum loss', firstOptions, quorumTests);
  topic('shared storage', firstOptions, fileTests);
  // Its test of `down` and `up` switches to the second options.
  topic('etcd data', firstOptions, etcdDataTests);
  topic('down', secondOptions, downTests);
  topic('settings', secondOptions, settingsTests);
  topic('removal', secondOptions, removalTests);
  // Last, because it grows the stores.
  topic('replicas', firstOptions, storageRestartTests);
});
