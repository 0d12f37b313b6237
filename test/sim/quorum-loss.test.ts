/** Most members of etcd have ended. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../src/sim/world.ts';

for (const onQuorumLoss of ['ask', 'auto'] as const)
  test(`with on-quorum-loss "${onQuorumLoss}" an etcd that users write to is recovered only on confirmation`, async () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      const world = new SimWorld({ seed, size: 3, agents: 4, onQuorumLoss });
      world.startDaemon();
      const sayStory = (): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
      assert.ok(await world.run(60_000, () => world.isWhole()), `seed ${seed}\n${sayStory()}`);
      await world.run(20_000);
      const [survivor, ...others] = world.containers.living;
      for (const { taskId } of others) world.kill(taskId);
      await world.run(120_000);
      assert.equal(world.truth()?.leader ?? null, null, `seed ${seed}\n${sayStory()}`);
      assert.equal(world.eventsOf('quorum.lost')[0]?.severity, 'error');
      world.recover();
      const isWhole = await world.run(120_000, () => world.isWhole());
      assert.ok(isWhole, `seed ${seed}: ${world.violations[0] ?? world.notYet() ?? ''}\n${sayStory()}`);
      assert.ok(
        world.containers.living.some((container) => container === survivor),
        'the member that was left has what etcd held',
      );
      world.end();
    }
  });

test('with on-quorum-loss "auto" an etcd that no user has written to is recovered without an operator', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 4, onQuorumLoss: 'auto' });
  world.etcdClients.leave();
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isWhole()));
  for (const { taskId } of world.containers.living.slice(1)) world.kill(taskId);
  assert.ok(await world.run(20_000, () => world.isWhole()), world.notYet() ?? '');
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
  assert.ok(await world.run(60_000, () => world.isWhole()), world.notYet() ?? '');
  assert.deepEqual(world.truth()?.keys, keys);
  world.end();
});

test('where the majority has ended, all is whole again before a new voter has been connected for the 5 s that etcd would ask for', async () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 4 });
    world.startDaemon();
    const sayStory = (): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
    // Long enough for each voter to count as one that has been connected for a while.
    await world.run(60_000);
    assert.ok(world.isWhole(), `seed ${seed}\n${sayStory()}`);
    for (const { taskId } of world.containers.living.slice(1)) world.kill(taskId);
    // An offer can be late, which is not what this measures.
    await world.run(10_000, () => world.containers.living.length === 3);
    const isWhole = await world.run(4_000, () => world.isWhole());
    assert.ok(isWhole, `seed ${seed}: ${world.violations[0] ?? world.notYet() ?? ''}\n${sayStory()}`);
    world.end();
  }
});
