/** A local cluster with several masters: their addresses, their firewall rules, and ZooKeeper's reported mode. */
import assert from 'node:assert/strict';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { parseMasters } from '../../../../src/domain/mesos/masters.ts';
import { openingRules } from '../../../../src/modes/local/network/firewall.ts';
import { planCluster, type LocalSettings } from '../../../../src/modes/local/settings/settings.ts';
import { zooKeeperMode } from '../../../../src/host/zookeeper.ts';

const settings: LocalSettings = {
  name: 'm',
  agents: 3,
  pool: undefined,
  calicoBinDir: '/calico',
  imagePath: '/image.tar',
  imageTag: 'node:1',
  etcdProgram: '/etcd',
  nodeProgram: '/node',
  sourceDir: '/source',
  mesos: 'embedded',
  agentCpus: 4,
  agentMemMib: 1_000,
};
const plan = (more: Partial<LocalSettings>) => planCluster({ ...settings, ...more }, { standing: null, former: null, taken: [] });

test('one master is found by URL, three through ZooKeeper, and an external Mesos has no embedded masters', () => {
  const one = plan({});
  assert.deepEqual([one.mesosMaster, one.masters, one.zookeeper], ['http://10.50.0.1:5050', ['http://10.50.0.1:5050'], []]);
  const three = plan({ masters: 3 });
  assert.deepEqual(three.masters, ['http://10.50.0.1:5050', 'http://10.50.0.1:5051', 'http://10.50.0.1:5052']);
  assert.deepEqual(parseMasters(three.mesosMaster), { kind: 'zookeeper', servers: three.zookeeper, path: '/mesos' });
  assert.equal(three.zookeeper.length, 3);
  const external = plan({ mesos: 'external', masters: 3 });
  assert.deepEqual([external.mesosMaster, external.masters, external.zookeeper], ['http://10.50.0.1:5050', [], []]);
});

test('the firewall is opened for every master and every ZooKeeper server', () => {
  const [, opening] = openingRules(plan({ masters: 3 }), { family: 'ip', table: 'filter', name: 'INPUT', hook: 'input' });
  assert.equal(opening?.rule.at(-1), '2379,5050,5051,5052,2181,2182,2183');
});

test('a running cluster cannot change its number of masters', () => {
  assert.throws(
    () => planCluster({ ...settings, masters: 3 }, { standing: plan({}), former: null, taken: [] }),
    /--masters: the cluster m has 1, not 3/,
  );
});

test('a ZooKeeper server reports its mode, unless it is outside a quorum or unreachable', async (t) => {
  let answer = 'Zookeeper version: 3.8.0\nMode: leader\nNode count: 5\n';
  const server = createServer((socket) => socket.once('data', () => socket.end(answer))).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const place = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await zooKeeperMode(place), 'leader');
  answer = 'This ZooKeeper instance is not currently serving requests\n';
  assert.equal(await zooKeeperMode(place), null);
  assert.equal(await zooKeeperMode('127.0.0.1:1'), null);
});
