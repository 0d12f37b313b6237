import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withRetries } from '../../../../src/operations/verify/retries.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import { FakeCluster } from './fake-world.ts';

/** A cluster in which the first `failures` status calls miss one member, and as many member-list calls fail. */
function slowCluster(failures: number): { world: ChaosCluster; endpoints: { taskId: string; address: string }[] } {
  const { world, containers } = new FakeCluster();
  const asked = { statuses: 0, members: 0 };
  const { etcd } = world;
  return {
    endpoints: containers,
    world: {
      ...world,
      etcd: {
        ...etcd,
        statuses: (endpoints, timeoutMs) => etcd.statuses((asked.statuses += 1) > failures ? endpoints : endpoints.slice(1), timeoutMs),
        members: (endpoints) =>
          (asked.members += 1) > failures ? etcd.members(endpoints) : Promise.reject(new Error('no answer in time')),
      },
    },
  };
}

test('a member that responds late on a busy machine is not reported as unresponsive', async () => {
  const { world, endpoints } = slowCluster(2);
  const { etcd } = withRetries(world, 20_000);
  assert.equal((await etcd.statuses(endpoints, 10)).length, 3);
  assert.equal((await etcd.members(endpoints)).length, 3);
});

test('a member that never responds is reported as unresponsive after the timeout', async () => {
  const { world, endpoints } = slowCluster(Infinity);
  const { etcd } = withRetries(world, 1);
  assert.equal((await etcd.statuses(endpoints, 10)).length, 2);
  await assert.rejects(etcd.members(endpoints), /no answer in time/);
});

test('a login that times out is retried exactly once', async () => {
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
    const output = world.asRoot('10.9.0.1', 'true').then(({ stdout }) => stdout);
    if (slowTimes === 1) assert.equal(await output, '10.9.0.1');
    else await assert.rejects(output, /too slow/);
    assert.equal(tried, 2);
  }
});
