/** Three servers, one of which has a full disk. Its Mesos agent cannot checkpoint and is down, but its container keeps running. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import type { SimContainer } from '../../../src/sim/containers.ts';
import { fillDisk } from './fill-disk.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const leaderOf = (world: SimWorld): SimContainer => world.containers.all.get(world.leader ?? '') ?? assert.fail('no leader');

function hasReplaced(world: SimWorld, { taskId }: SimContainer): boolean {
  return world.truth()?.members.filter(({ name, isLearner }) => !isLearner && name !== taskId).length === 3;
}

async function reach(world: SimWorld, withinMs: number, isReached: () => boolean): Promise<void> {
  if (await world.run(withinMs, isReached)) return;
  assert.fail(world.story.map(({ atMs, source, sentence }) => `${Math.round(atMs)} ${source} ${sentence}`).join('\n'));
}

/** Runs the scenario on a healthy cluster, which must be healthy again once the faults are lifted. */
async function simulate(scenario: (world: SimWorld) => Promise<void>): Promise<void> {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3 });
  try {
    world.startDaemon();
    await reach(world, 120_000, () => world.isHealthy() && new Set(world.containers.living.map(({ agentId }) => agentId)).size === 3);
    await world.run(6_000);
    await scenario(world);
    world.healAll();
    await reach(world, 150_000, () => world.isHealthy());
  } finally {
    world.end();
  }
}

function stopAgent(world: SimWorld, { agentId }: SimContainer, unreachableAfterMs = 600_000): string {
  const agent = world.mesos.agents.get(agentId) ?? assert.fail('no such agent');
  world.mesos.agentTimeoutsMs.set(agentId, unreachableAfterMs);
  agent.isUp = false;
  world.reconsider();
  return agentId;
}

test('a drain ends within 30 s although Mesos never confirms the kill of a responsive container', () =>
  simulate(async (world) => {
    const stuck = leaderOf(world);
    world.give({ ...defaultCommands, drained: [stopAgent(world, stuck)] });
    await reach(world, 30_000, () => hasReplaced(world, stuck));
    assert.deepEqual(
      world.eventsOf('container.abandoned').map(({ fields }) => fields.taskId),
      [stuck.taskId],
    );
  }));

test('a drain empties an agent that Mesos already reports as unreachable', () =>
  simulate(async (world) => {
    const stuck = leaderOf(world);
    const agent = stopAgent(world, stuck, 1_000);
    await reach(world, 10_000, () => world.eventsOf('container.unreachable').length > 0);
    world.give({ ...defaultCommands, drained: [agent] });
    await reach(world, 30_000, () => hasReplaced(world, stuck));
  }));

test('a container with an unconfirmed kill keeps its vote while the quorum needs it', () =>
  simulate(async (world) => {
    const stuck = leaderOf(world);
    world.give({ ...defaultCommands, drained: [stopAgent(world, stuck)] });
    await reach(world, 30_000, () => world.safety.isDoomed(stuck.taskId));
    const other = world.containers.living.find(({ taskId }) => taskId !== stuck.taskId && taskId !== world.leader) ?? assert.fail();
    world.containers.freeze(other.taskId, true);
    await reach(world, 60_000, () => world.eventsOf('container.abandoned').length > 0);
    assert.ok(hasReplaced(world, other));
  }));

test('the disk guard waits for the end of a pause and for a missing voter, and reports each wait once', () =>
  simulate(async (world) => {
    const [writer, other] = world.containers.living.filter(({ taskId }) => taskId !== world.leader);
    assert.ok(writer !== undefined && other !== undefined);
    world.give({ ...defaultCommands, isPaused: true });
    fillDisk(world, writer.agentId, [writer.taskId]);
    await world.run(25_000);
    world.kill(other.taskId);
    world.mesos.failingLaunches = 1;
    world.give(defaultCommands);
    await world.run(25_000);
    assert.ok(writer.alive);
    assert.deepEqual(
      world.eventsOf('disk.eviction_deferred').map(({ fields }) => fields.reason),
      ['the cluster is paused', 'an etcd voter is missing'],
    );
    world.mesos.failingLaunches = 0;
    await reach(world, 90_000, () => !writer.alive);
    assert.ok(hasReplaced(world, other));
  }));

test('Jupyter leaves a disk that another program has filled, and no container is replaced', () =>
  simulate(async (world) => {
    const full = leaderOf(world);
    stopAgent(world, full, 1_000);
    await reach(world, 10_000, () => world.eventsOf('container.unreachable').length > 0);
    fillDisk(world, full.agentId);
    await reach(world, 12_000, () => ![null, full.taskId].includes(world.store.route.container));
    assert.match(world.eventsOf('leader.transferring')[0]?.fields.reason ?? '', /MiB are free on its disk/);
    const { service } = world;
    await world.run(25_000);
    assert.deepEqual([world.service, world.eventsOf('container.evicting')], [service, []]);
  }));

test('the disk guard reports once why Jupyter stays on a full disk, and moves it when the obstacle is gone', () =>
  simulate(async (world) => {
    const full = leaderOf(world);
    world.give({ ...defaultCommands, isPaused: true });
    fillDisk(world, full.agentId);
    await world.run(35_000);
    assert.deepEqual(
      world.eventsOf('disk.move_deferred').map(({ fields }) => [fields.containerId, fields.reason]),
      [[full.taskId, 'the cluster is paused']],
    );
    world.give(defaultCommands);
    await reach(world, 30_000, () => ![null, full.taskId].includes(world.store.route.container));
  }));

test('Jupyter leaves a full disk while a drain waits for a cell, and the drain still waits for that cell', () =>
  simulate(async (world) => {
    world.kernels.cellRate = 0;
    const drained = leaderOf(world);
    const kernel = world.kernels.running.find(({ host }) => host === drained) ?? assert.fail('the leader has no kernel');
    const endMs = world.clock.now() + 120_000;
    kernel.busyUntilMs = endMs;
    world.give({ ...defaultCommands, drained: [drained.agentId] });
    await reach(world, 30_000, () => world.eventsOf('kernel.awaited').length > 0);
    const full = leaderOf(world);
    fillDisk(world, full.agentId);
    await reach(world, 12_000, () => ![null, full.taskId, drained.taskId].includes(world.store.route.container));
    await reach(world, 150_000, () => hasReplaced(world, drained));
    assert.ok(world.clock.now() >= endMs);
    assert.deepEqual([world.eventsOf('kernel.interrupted'), world.eventsOf('disk.move_deferred')], [[], []]);
  }));
