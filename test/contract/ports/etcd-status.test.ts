/** Status polls against a real etcd that is healthy, frozen or gone. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { openEtcdAuthority, rootAccount } from '../../../src/adapters/etcd/authority.ts';
import { EtcdClients } from '../../../src/adapters/etcd/clients.ts';
import { createEtcdCluster } from '../../../src/adapters/etcd/cluster.ts';
import { initialCluster } from '../../../src/domain/etcd/membership.ts';
import { until } from '../../support/deadline.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';
import { noEtcd } from '../servers.ts';
import { eventually, spawnEtcd, stopEtcdProcess, type EtcdProcess } from './real-etcd.ts';

const member = { taskId: 'm1', address: '127.60.12.1' };
const longMs = 20_000;
const openFiles = (): number => readdirSync('/proc/self/fd').length;
const authority = await openEtcdAuthority('contract', memorySecrets());

describe('a status poll', { skip: noEtcd }, () => {
  const library = new EtcdClients(authority);
  const cluster = createEtcdCluster(authority);
  const client = { status: async (endpoint, timeoutMs) => (await cluster.statuses([endpoint], timeoutMs))[0] ?? null };
  let etcd: EtcdProcess;
  before(async () => {
    etcd = spawnEtcd(member.taskId, member.address, ['--initial-cluster', initialCluster([member])], authority);
    await eventually(() => library.at(member.address).put('key').value('value').exec());
    // As in a container, the client's certificate names its account.
    const { auth } = library.at(member.address);
    await auth.userAdd({ name: rootAccount, password: 'unused' });
    await auth.userGrantRole({ user: rootAccount, role: 'root' });
    await auth.authEnable();
  });
  after(async () => {
    await cluster.close();
    library.close();
    await stopEtcdProcess(etcd);
  });

  test('reports the ids, the Raft position and the alarms', async () => {
    const { maintenance } = library.at(member.address);
    await maintenance.alarm({ action: 'Activate', alarm: 'Nospace', memberID: (await maintenance.status()).leader });
    await eventually(async () => {
      const { header, leader, raftTerm, raftIndex } = await maintenance.status();
      assert.deepEqual(await client.status(member, longMs), {
        taskId: member.taskId,
        memberId: header.member_id,
        leaderId: leader,
        raftTerm,
        raftIndex,
        isLearner: false,
        revision: header.revision,
        clusterId: header.cluster_id,
        alarms: ['NOSPACE'],
      });
    });
  });

  test('gets no response from an invalid address', async () => {
    assert.equal(await client.status({ ...member, address: '' }, longMs), null);
  });

  test("rejects a member with another authority's certificate", async () => {
    const other = await openEtcdAuthority('other', memorySecrets());
    const distrusting = createEtcdCluster({ issueClient: () => ({ ...library.access, authority: other.certificate }) });
    assert.deepEqual(await distrusting.statuses([member], longMs), []);
    await distrusting.close();
  });

  test('of a frozen member times out, leaves no connection open, and does not cancel a longer poll', async () => {
    await client.status(member, longMs);
    const filesBefore = openFiles();
    etcd.child.kill('SIGSTOP');
    const longer = client.status(member, longMs);
    await until('the member is frozen', async () => (await client.status(member, 20)) === null);
    for (let poll = 0; poll < 10; poll += 1) assert.equal(await client.status(member, 20), null);
    etcd.child.kill('SIGCONT');
    assert.notEqual(await longer, null);
    assert.notEqual(await client.status(member, longMs), null);
    await until('the other connections are closed', () => openFiles() <= filesBefore);
  });

  test('of a member that exits fails before its timeout', { timeout: longMs }, async () => {
    etcd.child.kill('SIGSTOP');
    await until('the member is frozen', async () => (await client.status(member, 20)) === null);
    const pending = client.status(member, 2 * longMs);
    await stopEtcdProcess(etcd);
    assert.deepEqual([await pending, await client.status(member, 2 * longMs)], [null, null]);
  });
});
