// @tags mariadb
/** The topics whose results depend on Mesos and Calico, on one local cluster with the engines that the environment names. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { containerAttacks } from '../attacks/containers.ts';
import { etcdAttacks } from '../attacks/etcd.ts';
import { limitTests } from '../attacks/limits.ts';
import { networkAttacks } from '../attacks/network.ts';
import { fileTests } from '../rig/lifecycle/files.ts';
import { firstOptions } from '../rig/lifecycle/options.ts';
import { dataFolderTests } from '../rig/operations/data-folders.ts';
import { databaseTests } from '../rig/operations/databases.ts';
import { kernelTests } from '../rig/operations/kernels.ts';
import { beforeEachStart, regent, removeCluster, topic, tryRegent } from '../rig/test-cluster.ts';
import { engineLogs, startEngines, stopEngines } from './named-engines.ts';
import { ownFolderOptions, ownFolderTests } from './own-folder.ts';

describe('engines', () => {
  // Mesos alone cannot create the /dev/shm of a container of this size.
  const options = [...firstOptions, '--mem', '2560'];
  beforeEachStart(startEngines);
  after(async () => {
    process.stderr.write(engineLogs());
    try {
      await removeCluster();
    } finally {
      await stopEngines();
    }
  });

  topic('health', options, () => {
    test('C1 to C9 hold', async () => assert.match(await regent('verify'), /C9/));
    test("doctor finds no guarantee that the agents' flags do not give", async () => {
      const { checks } = JSON.parse((await tryRegent('doctor', '--json')).stdout) as { checks: { id: string; status: string }[] };
      assert.deepEqual(
        checks.filter(({ id }) => id.startsWith('agent-')).map(({ id, status }) => `${status} ${id}`),
        process.env['REGENT_TEST_MESOS'] === undefined ? [] : ['ok agent-flags'],
      );
    });
  });
  topic('beyond the limits', options, limitTests);
  topic('attacks on the host', options, containerAttacks);
  topic('attacks on etcd', options, etcdAttacks);
  topic('attacks over the network', options, networkAttacks);
  topic('kernels', options, kernelTests);
  topic('shared storage', options, fileTests);
  topic('databases', options, databaseTests);
  topic('data folders', options, dataFolderTests);
  topic('notebook folder', [...options, ...ownFolderOptions], ownFolderTests);
});
