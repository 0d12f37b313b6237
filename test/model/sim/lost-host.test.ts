/** Three servers, one of which vanishes. The world checks its invariants after every event. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import type { SimContainer } from '../../../src/sim/containers.ts';
import { loseHost, type HostRoles } from '../../../src/sim/faults/hosts.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const worst: HostRoles = { activeDaemon: true, leadingMaster: true, storeLeader: true };
const leaderOf = (world: SimWorld): SimContainer => world.containers.all.get(world.leader ?? '') ?? assert.fail('no leader');
const isSpread = (world: SimWorld): boolean =>
  world.isHealthy() && new Set(world.containers.living.map(({ agentId }) => agentId)).size === 3;

function hasReplaced(world: SimWorld, { taskId }: SimContainer): boolean {
  return world.truth()?.members.filter(({ name, isLearner }) => !isLearner && name !== taskId).length === 3;
}

async function reach(world: SimWorld, withinMs: number, isReached: () => boolean): Promise<void> {
  if (await world.run(withinMs, isReached)) return;
  assert.fail(world.story.map(({ atMs, source, sentence }) => `${Math.round(atMs)} ${source} ${sentence}`).join('\n'));
}

async function simulate(seeds: number, scenario: (world: SimWorld) => Promise<void>): Promise<void> {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3, gateways: 3, standbys: 2 });
    try {
      world.startDaemon();
      await reach(world, 120_000, () => isSpread(world));
      await world.run(6_000);
      await scenario(world);
      assert.deepEqual(world.violations, []);
    } finally {
      world.end();
    }
  }
}

for (const failure of ['power cut', 'partition'] as const)
  for (const [name, roles] of Object.entries({
    'every leading role': worst,
    'a master that keeps offering it': { ...worst, leadingMaster: false },
    'no other leading role': { activeDaemon: false, leadingMaster: false, storeLeader: false },
  }))
    test(`${failure} of the leader's host with ${name}, twice: Jupyter within 7 s, three voters within 30 s, then one per host`, () =>
      simulate(2, async (world) => {
        for (const slowestMs of [4, 40]) {
          world.network.slowestMs = slowestMs;
          const lost = leaderOf(world);
          const cutMs = world.clock.now();
          const restore = loseHost(world, world.random, lost.agentId, failure, roles);
          const serving = (): number => world.gateways.filter((one) => ![null, lost.taskId].includes(world.user.answering(one))).length;
          await reach(world, 7_000, () => serving() === 2);
          const { epoch } = world.store.route;
          await reach(world, cutMs + 30_000 - world.clock.now(), () => hasReplaced(world, lost));
          restore();
          await reach(world, 25_000, () => isSpread(world));
          await world.run(6_000);
          assert.equal(world.store.route.epoch, epoch, 'the repair interrupted Jupyter');
        }
      }));

test('a later daemon kills the abandoned task when its host returns', () =>
  simulate(1, async (world) => {
    const lost = leaderOf(world);
    const restore = loseHost(world, world.random, lost.agentId, 'partition', worst);
    await reach(world, 30_000, () => hasReplaced(world, lost));
    world.killDaemon();
    await world.run(10_000);
    assert.ok(lost.alive);
    restore();
    await reach(world, 80_000, () => !lost.alive && isSpread(world));
  }));

test('a follower that is repeatedly unresponsive for five seconds is kept', () =>
  simulate(1, async (world) => {
    const { taskId } = world.containers.living.find((one) => one !== leaderOf(world)) ?? assert.fail();
    for (const isFrozen of [true, false, true, false, true, false]) {
      world.containers.freeze(taskId, isFrozen);
      await world.run(5_000);
    }
    assert.deepEqual(world.eventsOf('container.evicting'), []);
  }));

test('a standby revokes nothing if only it has lost the leader, or if the cluster is paused', () =>
  simulate(1, async (world) => {
    const { taskId } = leaderOf(world);
    for (const place of world.daemons.places) if (place !== world.daemonPlace) world.network.cut(place, taskId);
    assert.equal(await world.run(15_000, () => !world.isHealthy()), false);
    world.give({ ...defaultCommands, isPaused: true });
    await reach(world, 5_000, () => world.store.commands.isPaused);
    world.containers.freeze(taskId, true);
    await world.run(15_000);
    assert.deepEqual(world.eventsOf('jupyter.lease_revoked'), []);
  }));

test('a Jupyter that only the daemons have lost stops before the next one starts', () =>
  simulate(4, async (world) => {
    const old = leaderOf(world);
    world.killDaemon();
    world.store.elect(500);
    for (const place of world.daemons.places) world.network.cut(place, old.taskId);
    world.etcd.moveLeaderTo(world.containers.living.find((one) => one !== old)?.taskId ?? '');
    // The old Jupyter has renewed its lease until now. The partition below keeps it from seeing the revocation.
    await reach(world, 3_000, () => world.eventsOf('jupyter.lease_revoked').length > 0);
    world.network.cut(old.taskId);
    world.reconsider();
    await reach(world, 4_500, () => ![null, old.taskId].includes(world.store.route.container));
    assert.equal(old.jupyter, 'down');
  }));

test('a host that loses power does not finish a launch', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3 });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.mesos.tasks.size > 0));
  const [{ taskId, agentId } = assert.fail('no task')] = world.mesos.tasks.values();
  // The launch reaches the agent within 4 ms, and the container starts after at least 50 ms.
  world.clock.setTimeout(() => {
    loseHost(world, world.random, agentId, 'power cut', { activeDaemon: false, leadingMaster: false, storeLeader: false });
  }, 20);
  await world.run(5_000);
  assert.equal(world.containers.all.has(taskId), false);
  world.end();
});
