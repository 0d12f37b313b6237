/** Regent keeps the last copy of etcd, whatever happens to its process. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { limits } from '../../../src/machines/shared/limits.ts';
import { asRoot, docker, eventually, exec, idOf, members } from './lifecycle/etcd-client.ts';
import { assertRecoveredFrom, endEtcd, killEtcd, loseQuorum, restartEtcd } from './lifecycle/last-copy.ts';
import { removeCluster, startCluster } from './test-cluster.ts';

before(() => startCluster(['--standby', 'cold']));
after(removeCluster);

test('a container exits with its etcd while the others have a quorum, whether it leads or follows', { timeout: 120_000 }, async () => {
  for (const index of [0, 1]) {
    const id = idOf((await members())[index]);
    const exit = docker('wait', id);
    await exec('root', `sleep 1; ${killEtcd}`, id);
    assert.equal((await exit).stdout.trim(), '70');
    await members([id]);
  }
});

for (const [what, command] of [
  ['dies', killEtcd],
  ['is restarted', restartEtcd],
])
  test(`a user's key survives if the last member's etcd ${what}`, async () => {
    const value = what.replace(' ', '-');
    const loss = await loseQuorum(value);
    await endEtcd(loss.survivor, command);
    await assertRecoveredFrom(loss, value);
  });

test('a recovered member still exits with its etcd, once the others of its new cluster have a quorum', { timeout: 120_000 }, async () => {
  const ids = (await members()).map(idOf);
  const isForced = await Promise.all(ids.map((id) => asRoot('test -e /run/regent/survivor-revision && echo yes; true', id)));
  const id = ids.find((_, k) => isForced[k].includes('yes')) ?? assert.fail('no member was recovered');
  const check = '/usr/lib/regent/peers-have-quorum && echo yes || echo no';
  const file = '/run/regent/forced-cluster-id';
  assert.match(
    await asRoot(`mv ${file} /tmp/id; echo 1 > ${file}; ${check}; mv /tmp/id ${file}`, id),
    /no/,
    'another cluster does not count',
  );
  const exit = docker('wait', id);
  await exec('root', `sleep 1; ${killEtcd}`, id);
  assert.equal((await exit).stdout.trim(), '70');
  await members([id]);
});

test("the last member's etcd is restarted five times, and then stays down with its data", async () => {
  const loss = await loseQuorum('halted');
  const id = idOf(loss.survivor);
  await asRoot('rm -f /run/regent/etcd-exits', id);
  for (let exit = 1; exit <= 5; exit += 1) await endEtcd(loss.survivor, killEtcd);
  await asRoot(killEtcd, id);
  await eventually('etcd is down', async () => (await asRoot('sv status etcd', id)).startsWith('down:'));
  await delay(limits.healthCheckEveryMs + limits.healthCheckRetryMs);
  assert.match(await asRoot('sv status etcd', id), /^down:/, 'no health check starts it');
  await assertRecoveredFrom(loss, 'halted');
});
