import assert from 'node:assert/strict';
import { test } from 'node:test';
import { masterPlace } from '../../../src/sim/mesos.ts';
import { storePlace } from '../../../src/sim/store.ts';
import { SimWorld } from '../../../src/sim/world.ts';

async function formed(options: { seed?: number; standbys?: number } = {}): Promise<SimWorld> {
  const world = new SimWorld({ seed: 4, size: 3, agents: 3, ...options });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()), world.failedCheck() ?? '');
  return world;
}

test('a standby takes over when the active daemon dies, and relaunches no running task', async () => {
  const world = await formed({ standbys: 1 });
  const first = world.store.inCharge;
  const launched = world.mesos.tasks.size;
  assert.ok(first !== null);
  world.daemons.wanted = 1;
  world.daemons.kill(first);
  assert.ok(await world.run(20_000, () => world.store.inCharge !== null && world.store.inCharge !== first));
  await world.run(20_000);
  assert.deepEqual([world.violations, world.failedCheck(), world.mesos.tasks.size], [[], null, launched]);
  world.end();
});

test('a daemon that was frozen until another took over exits without acting when it resumes', async () => {
  const world = await formed({ standbys: 1 });
  const frozen = world.store.inCharge ?? '';
  world.network.freeze(frozen);
  assert.ok(await world.run(20_000, () => world.store.inCharge !== null && world.store.inCharge !== frozen));
  // The leader's death gives the frozen daemon a reason to act when it resumes.
  world.kill(world.leader ?? '');
  await world.run(300);
  world.network.wake(frozen);
  await world.run(60_000);
  assert.deepEqual(world.violations, []);
  assert.ok(!world.daemons.places.includes(frozen), 'it must have exited');
  assert.equal(world.failedCheck(), null);
  world.end();
});

test('a Jupyter that a killed daemon had started but not routed stops before the next one starts, even if it is partitioned', async () => {
  let tried = 0;
  for (let seed = 1; seed <= 6; seed += 1) {
    const world = await formed({ seed });
    const { etcd, containers, store, leader } = world;
    const [successor = ''] = containers.living.map(({ taskId }) => taskId).filter((taskId) => taskId !== leader);
    etcd.moveLeaderTo(successor);
    if (!(await world.run(20_000, () => containers.all.get(successor)?.jupyter === 'up' && store.route.container === null))) continue;
    tried += 1;
    world.killDaemon();
    world.network.cut(successor);
    world.reconsider();
    world.restartDaemon();
    assert.ok(await world.run(60_000, () => store.route.container !== null && store.route.container !== successor), `seed ${seed}`);
    assert.deepEqual(world.violations, [], `seed ${seed}`);
    world.end();
  }
  assert.ok(tried > 0);
});

test('the checker detects an effect by a daemon that is not active', async () => {
  const noticed: string[] = [];
  for (let seed = 1; seed <= 10 && noticed.length === 0; seed += 1) {
    const world = await formed({ seed });
    // The test revokes a live daemon's lease, which never really happens. Partitioned, that daemon keeps acting for a while.
    await world.run(world.random.int(0, 9_000));
    const first = world.store.inCharge ?? '';
    world.network.cut(first, masterPlace);
    world.network.cut(first, storePlace);
    world.store.revoke(first);
    world.daemons.wanted = 2;
    world.daemons.start();
    await world.run(5_000);
    noticed.push(...world.violations);
    world.end();
  }
  assert.match(noticed[0] ?? '', /^daemon-1 .* while daemon-2 is active$/);
});
