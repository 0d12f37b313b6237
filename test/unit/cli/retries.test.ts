import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withRetries } from '../../../src/verify/retries.ts';
import type { ChaosCluster } from '../../../src/verify/chaos/cluster.ts';
import { FakeCluster } from './fake-world.ts';

/** A world whose etcd does not answer the first questions of each kind. */
function slowWorld(silentTimes: number): { world: ChaosCluster; endpoints: { taskId: string; address: string }[] } {
  const { world, containers } = new FakeCluster();
  const asked = { statuses: 0, members: 0 };
  const { etcd } = world;
  return {
    endpoints: containers,
    world: {
      ...world,
      etcd: {
        ...etcd,
        statuses: (endpoints, timeoutMs) => etcd.statuses((asked.statuses += 1) > silentTimes ? endpoints : endpoints.slice(1), timeoutMs),
        members: (endpoints) =>
          (asked.members += 1) > silentTimes ? etcd.members(endpoints) : Promise.reject(new Error('no answer in time')),
      },
    },
  };
}

test('a member that answers late on a busy machine is not silent', async () => {
  const { world, endpoints } = slowWorld(2);
  const { etcd } = withRetries(world, 20_000);
  assert.equal((await etcd.statuses(endpoints, 10)).length, 3);
  assert.equal((await etcd.members(endpoints)).length, 3);
});

test('a member that never answers is silent once patience has run out', async () => {
  const { world, endpoints } = slowWorld(Infinity);
  const { etcd } = withRetries(world, 1);
  assert.equal((await etcd.statuses(endpoints, 10)).length, 2);
  await assert.rejects(etcd.members(endpoints), /no answer in time/);
});

test('a login that was too slow is tried once more, and no more than that', async () => {
  for (const slowTimes of [1, 2]) {
    let tried = 0;
    const world = withRetries(
      {
        ...new FakeCluster().world,
        asRoot: (address) =>
          (tried += 1) > slowTimes ? Promise.resolve({ exitCode: 0, stdout: address, stderr: '' }) : Promise.reject(new Error('too slow')),
      },
      1,
    );
    const said = world.asRoot('10.9.0.1', 'true').then(({ stdout }) => stdout);
    if (slowTimes === 1) assert.equal(await said, '10.9.0.1');
    else await assert.rejects(said, /too slow/);
    assert.equal(tried, 2);
  }
});
