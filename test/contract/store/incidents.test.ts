/** Records of incidents in a real etcd. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { deleteContainerState } from '../../../src/adapters/store/delete-container-state.ts';
import { listState } from '../../../src/adapters/store/list-state.ts';
import { incidentLimits } from '../../../src/domain/monitoring/incidents.ts';
import { eventually, spawnEtcd, stopEtcdProcess, type EtcdProcess } from '../ports/real-etcd.ts';
import { noEtcd } from '../servers.ts';
import { acquireLease } from '../../support/daemon-lease.ts';

describe('records of incidents', { skip: noEtcd }, () => {
  const endpoints = ['http://127.60.1.61:2379'];
  const client = createEtcdJsonClient(endpoints);
  const folder = mkdtempSync(join(tmpdir(), 'regent-incidents-'));
  const keyFile = join(folder, 'key');
  const keyOf = (slot: number): string => `/regent/contract/~incidents/${slot}`;
  let etcd: EtcdProcess;

  async function activeDaemon(t: TestContext): Promise<ReturnType<typeof createClusterStore>> {
    const store = createClusterStore({ endpoints, clusterName: 'contract', keyFile });
    t.after(() => store.close());
    await acquireLease(store);
    return store;
  }

  before(async () => {
    etcd = spawnEtcd('infra', '127.60.1.61', ['--initial-cluster', 'infra=http://127.60.1.61:2380']);
    await eventually(() => client.get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true, force: true });
  });

  test("the largest outlives a teardown and a restart, and is no part of the daemon's state", async (t) => {
    // After a takeover, a recording can exceed its limit by half for one write.
    const recording = randomBytes(1.5 * incidentLimits.recordingBytes);
    const first = await activeDaemon(t);
    await first.writeIncidentRecords(new Map([[1, recording]]));
    await first.erase();
    await first.close();
    await deleteContainerState(endpoints, 'contract', keyFile, false);
    assert.ok((await (await activeDaemon(t)).readIncidentRecord(1))?.equals(recording));
    assert.ok((await listState(client, '/regent/contract/')).keys.every(({ key }) => key !== keyOf(1)));
  });

  test('they are encrypted, and one that was changed or moved is refused', async (t) => {
    const store = await activeDaemon(t);
    await store.writeIncidentRecords(new Map([[2, Buffer.from('a private sentence')]]));
    const { value } = (await client.get(keyOf(2))) ?? assert.fail();
    assert.doesNotMatch(Buffer.from(value.split(':')[2] ?? '', 'base64').toString(), /private/);
    for (const forged of [value, 'rubbish']) {
      await client.put(keyOf(3), forged);
      await assert.rejects(store.readIncidentRecord(3), { code: 'REGENT_STORE_CORRUPT' });
    }
  });

  test('a recording takes the key of the one that it displaces', async (t) => {
    const store = await activeDaemon(t);
    const next = 2 + incidentLimits.count;
    await store.writeIncidentRecords(new Map([[next, Buffer.from('new')] as const, [2, null] as const]));
    assert.equal(String(await store.readIncidentRecord(next)), 'new');
  });

  test('a standby writes nothing', async () => {
    const standby = createClusterStore({ endpoints, clusterName: 'contract', keyFile });
    await assert.rejects(standby.writeIncidentRecords(new Map([[4, Buffer.from('x')]])), { code: 'REGENT_DEPOSED' });
    assert.equal(await client.get(keyOf(4)), null);
  });
});
