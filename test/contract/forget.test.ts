/** After a power loss, `up` deletes the records of the dead containers from a real etcd, even if they are corrupt. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { createClusterStore } from '../../src/adapters/store/cluster-store.ts';
import { initialRoute, opening } from '../../src/domain/jupyter/jupyter-route.ts';
import type { ClusterStore } from '../../src/ports/cluster-store.ts';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { deleteStaleRecords } from '../../src/modes/local/control-plane/stale-records.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';
import { noEtcd } from './servers.ts';
import { acquireLease } from '../support/daemon-lease.ts';

describe('the containers that died with the machine', { skip: noEtcd }, () => {
  const infraEtcd = ['http://127.60.1.11:2379'];
  const name = 'contract';
  const client = createEtcdJsonClient(infraEtcd);
  const stateDir = mkdtempSync(join(tmpdir(), 'regent-forget-'));
  const marker = join(stateDir, 'all-containers-dead');
  let open = initialRoute;
  let etcd: EtcdProcess;

  const daemon = async (): Promise<ClusterStore> => {
    const store = createClusterStore({ endpoints: infraEtcd, clusterName: name, keyFile: join(stateDir, 'key') });
    await acquireLease(store, { normalMs: 1_000 });
    return store;
  };

  before(async () => {
    etcd = spawnEtcd('infra', '127.60.1.11', ['--initial-cluster', 'infra=http://127.60.1.11:2380']);
    await eventually(() => client.get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(stateDir, { recursive: true, force: true });
  });
  /** Stores the state that a daemon leaves if it dies with its containers while the route is open. */
  beforeEach(async () => {
    const store = await daemon();
    await store.erase();
    await store.saveFrameworkId('f');
    await store.saveIntent({
      taskId: 't',
      slot: 0,
      incarnation: 1,
      agentId: 'a',
      hostname: 'h',
      replaces: null,
      address: '10.0.0.1',
      containerId: 'c',
      hostKeyFingerprint: null,
      etcdStarted: true,
      initialCluster: null,
    });
    await store.saveNames(['t']);
    const current = await store.readRoute();
    open = opening(current, { container: 't', address: '10.0.0.1', port: 8888 });
    await store.replaceRoute(current, open);
    assert.equal(await store.secret('token', () => Promise.resolve('secret')), 'secret');
    await store.close();
    writeFileSync(marker, '');
  });

  for (const corrupted of [null, 'daemon', 'framework-id', 'intents/t', 'names', 'exposure']) {
    const title = corrupted === null ? 'are forgotten, and the route is closed' : `are forgotten even if ${corrupted} is corrupt`;
    test(`${title}; secrets stay`, async () => {
      if (corrupted !== null) await client.put(`/regent/${name}/${corrupted}`, 'rubbish');
      await deleteStaleRecords({ name, stateDir, infraEtcd, mesos: 'embedded' });
      assert.ok(!existsSync(marker));
      const store = await daemon();
      const { frameworkId, intents, names, route } = await store.load();
      assert.deepEqual({ frameworkId, intents, names }, { frameworkId: null, intents: [], names: [] });
      assert.deepEqual(route, corrupted === 'exposure' ? initialRoute : { epoch: open.epoch + 1, container: null });
      assert.equal(await store.secret('token', () => Promise.resolve('another')), 'secret');
      await store.close();
    });
  }

  test('keep their framework id if Mesos is external', async () => {
    await deleteStaleRecords({ name, stateDir, infraEtcd, mesos: 'external' });
    const store = await daemon();
    const { frameworkId, intents } = await store.load();
    assert.deepEqual({ frameworkId, intents }, { frameworkId: 'f', intents: [] });
    await store.close();
  });
});
