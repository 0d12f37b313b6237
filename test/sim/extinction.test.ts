/** No member of the etcd cluster lives any more: a new one forms, by itself, and never while one of the old may live. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultNamed } from '../../src/sim/faults.ts';
import { inject } from '../../src/sim/faults/fault.ts';
import { Random } from '../../src/sim/random.ts';
import { SimWorld } from '../../src/sim/world.ts';

const seeds = Array.from({ length: 12 }, (_, k) => k + 1);
const storyOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

async function wholeWorld(seed: number, size = 3): Promise<SimWorld> {
  const world = new SimWorld({ seed, size, agents: size });
  world.startDaemon();
  const isWhole = await world.run(60_000, () => world.isWhole());
  assert.ok(isWhole, `seed ${seed}: ${world.violations[0] ?? world.notYet() ?? ''}\n${storyOf(world)}`);
  return world;
}

async function becomesWhole(world: SimWorld, withinMs: number, seed: number): Promise<void> {
  const before = world.etcd.voters(world.name) ?? [];
  const isNew = (): boolean => world.etcd.voters(world.name)?.every((name) => !before.includes(name)) === true;
  const isWhole = await world.run(withinMs, () => isNew() && world.isWhole());
  assert.ok(isWhole, `seed ${seed}: ${world.violations[0] ?? world.notYet() ?? ''}\n${storyOf(world)}`);
  assert.ok(world.eventsOf('etcd.all_members_lost').length > 0);
}

for (const fault of ['kill-all', 'power-loss', 'remove-framework']) {
  test(`${fault}: a new etcd cluster forms by itself, and what was saved is still there`, async () => {
    for (const seed of seeds) {
      const world = await wholeWorld(seed, seed % 4 === 0 ? 5 : 3);
      assert.notEqual(inject(faultNamed(fault), world, new Random(seed)), null);
      await becomesWhole(world, 60_000, seed);
      world.end();
    }
  });
}

test('a member that has no vote yet when all voters die is ended, and a new etcd cluster forms', async () => {
  for (const seed of seeds) {
    const world = await wholeWorld(seed);
    world.etcd.lagMs = 20_000;
    world.kill(world.containers.living.find(({ taskId }) => taskId !== world.leader)?.taskId ?? assert.fail('there is no follower'));
    const learner = (): string | undefined => world.truth()?.members.find(({ isLearner, name }) => isLearner && name !== '')?.name;
    assert.ok(await world.run(30_000, () => learner() !== undefined), storyOf(world));
    const left = learner();
    for (const { taskId } of world.containers.living) if (taskId !== left) world.kill(taskId);
    await becomesWhole(world, 60_000, seed);
    world.end();
  }
});

test('when the framework is removed, the address closes at once', async () => {
  for (const seed of seeds) {
    const world = await wholeWorld(seed);
    world.mesos.removeFramework(world.store.frameworkId);
    const closed = await world.run(3_000, () => world.gateways.every(({ open }) => open === null));
    assert.ok(closed, `seed ${seed}: a gateway still serves after 3 s\n${storyOf(world)}`);
    world.end();
  }
});

test('while an old member may live, no cluster is formed, and the member is named; its return or its death ends that', async () => {
  for (const seed of seeds) {
    const world = await wholeWorld(seed);
    const [first, ...others] = world.containers.livingOf(world.name);
    assert.ok(first !== undefined);
    // Its machine is cut off with it, so that Mesos cannot tell what became of it.
    world.network.cut(first.agentId);
    world.reconsider();
    for (const { taskId } of others) world.kill(taskId);
    await world.run(60_000);
    assert.deepEqual(world.violations, [], storyOf(world));
    assert.deepEqual(world.eventsOf('etcd.all_members_lost'), [], `seed ${seed}`);
    assert.ok(
      world.eventsOf('quorum.force_failed').some(({ fields }) => fields.reason.includes(first.taskId)),
      `seed ${seed}\n${storyOf(world)}`,
    );
    world.kill(first.taskId);
    world.network.mendAll();
    world.reconsider();
    await becomesWhole(world, 60_000, seed);
    world.end();
  }
});
