/** The hosts of a deployment in Calico's datastore, with a real etcd and the CNI plugin. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { registerHost, type CalicoHost } from '../../src/adapters/calico/hosts.ts';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { Replay } from './calico/replay.ts';

const replay = new Replay();
const first = { name: 'agent1', address: '10.50.0.11', pool: '10.60.0.0/16', isAdmitted: true };
const second = { name: 'agent2', address: '10.50.0.12', pool: '10.61.0.0/24', isAdmitted: true };
const replacement = { ...first, address: '10.50.0.14', pool: '10.62.0.0/24' };

const register = (...hosts: readonly CalicoHost[]) =>
  Promise.all(hosts.map((host) => registerHost([replay.url], { name: 'regent', hosts, hostRange: '10.50.0.0/24', isVxlan: false }, host)));
const stored = () => createEtcdJsonClient([replay.url]).list('/calico/');
const keysWith = async (pattern: RegExp): Promise<readonly string[]> =>
  (await stored()).keys.filter(({ key, value }) => pattern.test(`${key} ${value}`)).map(({ key }) => key);

before(async () => {
  await replay.begin();
  await register(first, second);
});
after(() => replay.end());

test("a container gets the address after its host's tunnel address", async () => {
  const { result, stdout } = await replay.cni('ADD', 'c1', 'container0001');
  assert.equal(result.ips?.[0]?.address, '10.60.0.1/32', stdout);
});

test('registering the same hosts again writes nothing', async () => {
  const { revision } = await stored();
  await register(first, second);
  assert.equal((await stored()).revision, revision);
});

test('a registration outlasts elections in etcd, and ends at once on a refusal', async (t) => {
  let requests = 0;
  let status = 503;
  const member = createServer((incoming, response) => {
    if ([1, 4].includes(++requests)) response.writeHead(status).end(JSON.stringify({ message: 'etcdserver: not now' }));
    else incoming.pipe(request(replay.url + incoming.url, { method: 'POST' }, (answer) => answer.pipe(response)));
  }).listen(0, '127.0.0.1');
  t.after(() => member.close().closeAllConnections());
  await once(member, 'listening');
  const network = { name: 'regent', hosts: [first, second], hostRange: '10.50.0.0/24', isVxlan: true };
  const enableVxlan = () => registerHost([`http://127.0.0.1:${(member.address() as AddressInfo).port}`], network, first);
  await enableVxlan();
  assert.equal((await keysWith(/"vxlanMode":"Always"/)).length, 1);

  requests = 0;
  status = 400;
  await assert.rejects(enableVxlan, /not now/);
  assert.equal(requests, 1);
});

test('a replacement of the same name evicts all records of its predecessor and no others', async () => {
  await replay.datastore.initialize({ poolName: 'site', pool: '10.70.0.0/16', nodes: [{ name: 'site', address: '10.51.0.1', bits: 24 }] });
  const others = await keysWith(/agent2|site/);
  await register(replacement, second);
  assert.deepEqual(await keysWith(/10\.60\.|10\.50\.0\.11|container0001/), []);
  assert.deepEqual(await keysWith(/agent2|site/), others);
  const names = (await keysWith(/10\.50\.0\.14/)).map((key) => key.split('/').at(-1));
  assert.deepEqual(names, ['default.regent-control-hosts', 'agent1']);
});

test("a pool that overlaps one of the site's is refused", async () => {
  await assert.rejects(register(replacement, second, { ...second, name: 'agent3', pool: '10.70.3.0/24' }), { code: 'REGENT_CALICO_POOL' });
});
