/** Three servers, one of which has a full disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultCommands } from '../../src/domain/operator-commands.ts';
import type { SimContainer } from '../../src/sim/containers.ts';
import { fillDisk } from '../../src/sim/faults/disks.ts';
import { SimWorld } from '../../src/sim/world.ts';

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
