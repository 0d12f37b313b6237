/** After all etcd members have died, a new cluster forms automatically, but never while an old member may be alive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultNamed } from '../../../src/sim/faults.ts';
import { inject } from '../../../src/sim/faults/fault.ts';
import { readQuorumLoss } from '../../../src/sim/operator.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const seeds = Array.from({ length: 12 }, (_, k) => k + 1);
const logOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

async function healthyWorld(seed: number, size = 3): Promise<SimWorld> {
  const world = new SimWorld({ seed, size, agents: size });
  world.startDaemon();
  const isHealthy = await world.run(60_000, () => world.isHealthy());
  assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
  return world;
}

async function becomesHealthy(world: SimWorld, withinMs: number, seed: number): Promise<void> {
  const before = world.etcd.voters(world.name) ?? [];
  const isNew = (): boolean => world.etcd.voters(world.name)?.every((name) => !before.includes(name)) === true;
  const isHealthy = await world.run(withinMs, () => isNew() && world.isHealthy());
  assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
  assert.ok(world.eventsOf('etcd.all_members_lost').length > 0);
}

for (const fault of ['kill-all', 'power-loss', 'remove-framework']) {
  test(`${fault}: a new etcd cluster forms automatically, and saved notebooks survive`, async () => {
    for (const seed of seeds) {
      const world = await healthyWorld(seed, seed % 4 === 0 ? 5 : 3);
      assert.notEqual(inject(faultNamed(fault), world, new Random(seed)), null);
      await becomesHealthy(world, 60_000, seed);
      world.end();
    }
  });
}

test('a learner that outlives all voters is killed, and a new etcd cluster forms', async () => {
  for (const seed of seeds) {
    const world = await healthyWorld(seed);
    world.etcd.lagMs = 20_000;
    world.kill(world.containers.living.find(({ taskId }) => taskId !== world.leader)?.taskId ?? assert.fail('there is no follower'));
    const learner = (): string | undefined => world.truth()?.members.find(({ isLearner, name }) => isLearner && name !== '')?.name;
    assert.ok(await world.run(30_000, () => learner() !== undefined), logOf(world));
    const left = learner();
    for (const { taskId } of world.containers.living) if (taskId !== left) world.kill(taskId);
    await becomesHealthy(world, 60_000, seed);
    world.end();
  }
});

test('the route closes promptly when the framework is removed', async () => {
  for (const seed of seeds) {
    const world = await healthyWorld(seed);
    world.mesos.removeFramework(world.store.frameworkId);
    const closed = await world.run(3_000, () => world.gateways.every(({ open }) => open === null));
    assert.ok(closed, `seed ${seed}: a gateway still serves after 3 s\n${logOf(world)}`);
    world.end();
  }
});

test('no cluster is formed while an old member may be alive; that member is reported, and a cluster forms after its death', async () => {
  for (const seed of seeds) {
    const world = await healthyWorld(seed);
    const [first, ...others] = world.containers.livingOf(world.name);
    assert.ok(first !== undefined);
    // Its host is partitioned, so Mesos cannot report whether it is alive.
    world.network.cut(first.agentId);
    world.reconsider();
    for (const { taskId } of others) world.kill(taskId);
    await world.run(60_000);
    assert.deepEqual(world.violations, [], logOf(world));
    assert.deepEqual(world.eventsOf('etcd.all_members_lost'), [], `seed ${seed}`);
    assert.ok(
      world.eventsOf('quorum.force_failed').some(({ fields }) => fields.reason.includes(first.taskId)),
      `seed ${seed}\n${logOf(world)}`,
    );
    world.kill(first.taskId);
    world.network.healAll();
    world.reconsider();
    await becomesHealthy(world, 60_000, seed);
    world.end();
  }
});

/** A cluster whose last write is in no snapshot, and is missing from one member's log. */
async function worldWithLaggingMember(seed: number, size = 3) {
  const world = new SimWorld({ seed, size, agents: size, onQuorumLoss: 'auto' });
  world.etcdClients.leave();
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()));
  await world.run(5_000);
  const lagging = new Random(seed).pick(world.containers.living.filter(({ taskId }) => taskId !== world.leader)).taskId;
  world.etcd.step(world.leader, 'early', () => 'kept');
  await world.run(500);
  world.etcd.lagging.add(lagging);
  world.etcd.step(world.leader, 'late', () => 'kept');
  return { world, lagging };
}

const keysOf = (world: SimWorld): string[] => [...world.truth().keys.keys()];

for (const fault of ['kill-all', 'power-loss'])
  test(`${fault}: the members' logs keep every acknowledged write, and are deleted afterwards`, async () => {
    for (const seed of seeds.slice(0, 4)) {
      const { world } = await worldWithLaggingMember(seed, seed === 4 ? 5 : 3);
      inject(faultNamed(fault), world, new Random(seed));
      await becomesHealthy(world, 60_000, seed);
      assert.deepEqual([keysOf(world), world.containers.deadMembers.size], [['early', 'late'], 0], logOf(world));
      world.end();
    }
  });

test("without a majority's logs, no cluster forms until an operator confirms", async () => {
  const { world, lagging } = await worldWithLaggingMember(1);
  inject(faultNamed('kill-all'), world, new Random(1));
  for (const taskId of world.containers.deadMembers.keys()) if (taskId !== lagging) world.containers.deadMembers.delete(taskId);
  await world.run(90_000);
  assert.equal(world.truth(), null);
  assert.partialDeepStrictEqual(readQuorumLoss(world), { survivor: lagging });
  world.daemons.order(world.daemonPlace, { type: 'etcd.recover', taskId: null, shown: { survivor: null, possiblyAhead: [] } });
  await world.run(10_000);
  assert.equal(world.truth(), null, 'another plan was confirmed');
  world.recover();
  await becomesHealthy(world, 60_000, 1);
  assert.deepEqual([keysOf(world), world.eventsOf('etcd.logs_missing').length], [['early'], 1]);
  world.end();
});

test('without any log, no cluster forms from the snapshot until an operator confirms, also under the next daemon', async () => {
  const { world } = await worldWithLaggingMember(1);
  inject(faultNamed('kill-all'), world, new Random(1));
  world.containers.deadMembers.clear();
  await world.run(30_000);
  inject(faultNamed('kill-daemon'), world, new Random(1));
  await world.run(90_000);
  assert.equal(world.truth(), null);
  assert.partialDeepStrictEqual(readQuorumLoss(world), { survivor: null });
  world.recover();
  await becomesHealthy(world, 60_000, 1);
  assert.equal(world.eventsOf('etcd.logs_missing').length, 1);
  world.end();
});

test('a second power loss at any time of the next start loses nothing', async () => {
  for (let afterMs = 0; afterMs <= 9_000; afterMs += 300) {
    const { world } = await worldWithLaggingMember(1);
    inject(faultNamed('kill-all'), world, new Random(1));
    await world.run(afterMs);
    inject(faultNamed('power-loss'), world, new Random(afterMs));
    await world.run(10_000);
    assert.ok(await world.run(90_000, () => world.isHealthy()), `after ${afterMs} ms\n${logOf(world)}`);
    assert.deepEqual(keysOf(world), ['early', 'late']);
    world.end();
  }
});
