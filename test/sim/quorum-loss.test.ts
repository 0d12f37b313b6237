/** Recovery after most etcd members have died. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../src/sim/world.ts';

for (const onQuorumLoss of ['ask', 'auto'] as const)
  test(`with on-quorum-loss "${onQuorumLoss}" an etcd that users write to is recovered only on confirmation`, async () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      const world = new SimWorld({ seed, size: 3, agents: 4, onQuorumLoss });
      world.startDaemon();
      const logOf = (): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
      assert.ok(await world.run(60_000, () => world.isHealthy()), `seed ${seed}\n${logOf()}`);
      await world.run(20_000);
      const [survivor, ...others] = world.containers.living;
      for (const { taskId } of others) world.kill(taskId);
      await world.run(120_000);
      assert.equal(world.truth()?.leader ?? null, null, `seed ${seed}\n${logOf()}`);
      assert.equal(world.eventsOf('quorum.lost')[0]?.severity, 'error');
      world.recover();
      const isHealthy = await world.run(120_000, () => world.isHealthy());
      assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf()}`);
      assert.ok(
        world.containers.living.some((container) => container === survivor),
        'the survivor must be kept, because it has the data',
      );
      world.end();
    }
  });

test('with on-quorum-loss "auto" an etcd that no user has written to is recovered without an operator', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 4, onQuorumLoss: 'auto' });
  world.etcdClients.leave();
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()));
  for (const { taskId } of world.containers.living.slice(1)) world.kill(taskId);
  assert.ok(await world.run(20_000, () => world.isHealthy()), world.failedCheck() ?? '');
  world.end();
});

test('after all members have died, the new cluster has the keys of the newest snapshot', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 4 });
  world.startDaemon();
  await world.run(60_000);
  world.etcdClients.leave();
  await world.run(5_000);
  const keys = world.truth()?.keys ?? assert.fail('no etcd');
  assert.ok(keys.size > 0);
  world.daemons.order(world.daemonPlace, { type: 'etcd.snapshot' });
  await world.run(5_000);
  for (const { taskId } of world.containers.living) world.kill(taskId);
  assert.ok(await world.run(60_000, () => world.isHealthy()), world.failedCheck() ?? '');
  assert.deepEqual(world.truth()?.keys, keys);
  world.end();
});

test('after a quorum loss, the cluster is healthy again without waiting for the 5 s health interval of etcd', async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 4 });
    world.startDaemon();
    const logOf = (): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
    // Run long enough for every voter to have been connected for etcd's health interval.
    await world.run(60_000);
    assert.ok(world.isHealthy(), `seed ${seed}\n${logOf()}`);
    for (const { taskId } of world.containers.living.slice(1)) world.kill(taskId);
    // An offer can be late, which is not what this measures.
    await world.run(10_000, () => world.containers.living.length === 3);
    const isHealthy = await world.run(4_000, () => world.isHealthy());
    assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf()}`);
    world.end();
  }
});
