/** Recoveries of etcd that rely on the logs on the members' disks. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { readStatusOf } from '../../../src/targets/local/access/api.ts';
import { asRoot, docker, eventually, idOf, members, read, succeeds } from './lifecycle/etcd-client.ts';
import { endEtcd, restartEtcd } from './lifecycle/last-copy.ts';
import { name, regent, removeCluster, startCluster, tryRegent } from './test-cluster.ts';

before(() => startCluster(['--standby', 'cold', '--nodes', '5']));
after(removeCluster);

test('of two restarted survivors, the dry run and --yes take the one with the later log', async () => {
  const [leader, ...followers] = await members();
  // The daemon lists its containers in the order of their task ids, so the lagging one comes first.
  const [lagging, later, ...others] = followers.toSorted((a, b) => a.taskId.localeCompare(b.taskId));
  const killed = [leader, ...others].map(idOf);
  await asRoot('etcdctl put early kept', idOf(leader));
  await asRoot('sv pause etcd', idOf(lagging));
  await asRoot('etcdctl put late kept', idOf(leader));
  await asRoot('until etcdctl get late --consistency=s | grep -q kept; do sleep 0.05; done', idOf(later));
  await succeeds(docker('kill', ...killed));
  await Promise.all([lagging, later].map((survivor) => endEtcd(survivor, restartEtcd)));
  const loss = await eventually('the plan is current', async () => {
    const { quorumLoss } = await readStatusOf(name);
    return quorumLoss?.revision === undefined && quorumLoss?.isProvisional !== true && quorumLoss;
  });
  assert.deepEqual(loss, { survivor: later.taskId, hostsToKeepOff: [], possiblyAhead: [] });
  const plan = new RegExp(`from ${later.name} on ${later.agent}`);
  assert.match((await tryRegent('recover')).stderr, plan);
  const { exitCode, stdout, stderr } = await tryRegent('recover', '--yes');
  assert.equal(exitCode, 0, stdout + stderr);
  assert.match(stderr, plan);
  await members([...killed, idOf(lagging)]);
  assert.deepEqual([await read('early'), await read('late')], ['kept', 'kept']);
  assert.doesNotMatch(await regent('logs', 'daemon'), /another program removed its member/);
});
