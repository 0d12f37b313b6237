/** What the replicated storage repairs by itself, or at the next start. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { agentFolders } from '../../../../src/modes/local/agents/agent-mounts.ts';
import { clusterPaths, servicesFolder } from '../../../../src/modes/local/description.ts';
import { startService, stopService } from '../../../../src/modes/local/host/services.ts';
import { replicaFolder } from '../../../../src/modes/local/share/ceph/record.ts';
import { testShare } from '../../../../src/modes/servers/share-test/run.ts';
import { tryCommand } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { hostsWith } from '../../../support/share-hosts.ts';
import { name, regent, tryRegent } from '../test-cluster.ts';

const { state, run } = clusterPaths(name);
const services = servicesFolder({ runDir: run });
const fileOn = (agent: number): string => join(run, `agents/agent${agent}/storage/share/notebooks/replicated.bin`);
const awaitReplicas = (): Promise<unknown> =>
  until('all replicas have all files', async () => /3 of 3 online, [\d.]+ of/.test((await tryRegent('status')).stdout), 120_000, 1_000);

export function storageRestartTests(): void {
  const content = randomBytes(1_000_000);

  test('the agents pass the test for a provided share', async () => {
    const { cluster } = readClusterFiles(name);
    const mounts = cluster.agents.map((agent) => agentFolders(cluster, agent).share);
    assert.deepEqual(await testShare(hostsWith('/mnt', mounts), '/mnt', 300_000), []);
  });

  test('status and verify report a stopped store, and files are written meanwhile', async () => {
    await stopService(services, 'ceph-osd-agent3');
    try {
      writeFileSync(fileOn(3), content);
      assert.deepEqual(readFileSync(fileOn(1)), content);
      const [verify, status] = [await tryRegent('verify'), await tryRegent('status')];
      assert.notEqual(verify.exitCode, 0);
      for (const { stdout } of [verify, status]) assert.match(stdout, /replica-agent3 is offline \(2 of 3 replicas online\)/);
      assert.match(await regent('logs', 'ceph'), /ceph-mon-agent1[^]*ceph-osd-agent3/);
    } finally {
      await startService(services, 'ceph-osd-agent3');
    }
    await awaitReplicas();
  });

  test("without its client, a notebook's access fails instead of finding no file", async () => {
    const read = () => tryCommand('setpriv', ['--reuid=1000', '--clear-groups', 'cat', 'share/notebooks/replicated.bin']);
    await stopService(services, 'share-agent2');
    const folder = process.cwd();
    process.chdir(join(run, 'agents/agent2/storage'));
    try {
      await tryCommand('umount', ['--lazy', '--no-canonicalize', join(process.cwd(), 'share')]);
      assert.match((await read()).stderr, /Permission denied/);
      await startService(services, 'share-agent2');
      await until('the share is back', async () => (await read()).exitCode === 0, 60_000, 200);
    } finally {
      process.chdir(folder);
      await startService(services, 'share-agent2');
    }
  });

  test('a start refuses two missing replicas, refills one, and grows the stores', async () => {
    await regent('down');
    const [first, second] = [replicaFolder(state, 0), replicaFolder(state, 1)];
    rmSync(first, { recursive: true });
    renameSync(second, `${second}.away`);
    const { stderr } = await tryRegent('up').finally(() => renameSync(`${second}.away`, second));
    assert.match(stderr, /2 of 3 storage replicas are missing/);
    await regent('up', '--storage-size', '5G');
    await awaitReplicas();
    const { blocks, bsize } = statfsSync(fileOn(1));
    assert.ok(blocks * bsize > 3.9 * 1024 ** 3, `${blocks * bsize} bytes`);
    // The refilled replica must now serve with only one other.
    await stopService(services, 'ceph-osd-agent2');
    try {
      assert.deepEqual(readFileSync(fileOn(3)), content);
    } finally {
      await startService(services, 'ceph-osd-agent2');
    }
    await regent('down');
    assert.match((await tryRegent('up', '--storage-size', '4G')).stderr, /cannot shrink/);
  });
}
