/** An operator marks agents gone in Mesos while their containers may still run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimContainer } from '../../../src/sim/containers.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const logOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

/** Defines a test that runs `body` on healthy clusters with several seeds. The leader is first in `containers`. */
function scenario(name: string, body: (world: SimWorld, containers: readonly SimContainer[]) => Promise<void>): void {
  test(name, async () => {
    for (let seed = 1; seed <= 4; seed += 1) {
      const world = new SimWorld({ seed, size: 3, agents: 6, onQuorumLoss: 'accept-loss' });
      world.startDaemon();
      assert.ok(await world.run(60_000, () => world.isHealthy()));
      await world.run(10_000);
      const leaderFirst = world.containers.living.toSorted((a, b) => Number(b.taskId === world.leader) - Number(a.taskId === world.leader));
      await body(world, leaderFirst);
      assert.deepEqual(world.violations, []);
      world.end();
    }
  });
}

function markGone(world: SimWorld, containers: readonly SimContainer[]): void {
  for (const { agentId } of containers) world.mesos.markGone(agentId);
}

function partition(world: SimWorld, containers: readonly SimContainer[]): void {
  for (const { agentId } of containers) world.network.cut(agentId);
  world.reconsider();
}

/** The network is repaired too, because the storage servers run on the agents. */
function stopContainers(world: SimWorld, containers: readonly SimContainer[]): void {
  for (const { taskId } of containers) world.containers.kill(taskId);
  world.network.healAll();
  world.reconsider();
}

async function assertReplaced(world: SimWorld, containers: readonly SimContainer[]): Promise<void> {
  const isReplaced = (): boolean => {
    const voters = (world.etcd.voters(world.name) ?? []).filter((voter) => containers.every(({ taskId }) => taskId !== voter));
    return voters.length === 3 && voters.includes(world.store.route.container ?? '');
  };
  assert.ok(await world.run(120_000, isReplaced), `${world.violations.join()}\n${logOf(world)}`);
  stopContainers(world, containers);
  assert.ok(await world.run(60_000, () => world.isHealthy()), `${world.failedCheck() ?? ''}\n${logOf(world)}`);
}

async function assertWaits(world: SimWorld): Promise<void> {
  await world.run(60_000);
  assert.deepEqual([...world.violations, ...world.eventsOf('quorum.forced'), ...world.eventsOf('etcd.all_members_lost')], []);
}

for (const isPartitioned of [true, false])
  scenario(`a ${isPartitioned ? 'partitioned' : 'responsive'} leader is replaced without a second Jupyter`, async (world, containers) => {
    const leader = containers.slice(0, 1);
    if (isPartitioned) partition(world, leader);
    markGone(world, leader);
    const hasTwoJupyters = (): boolean => world.containers.living.filter(({ jupyter }) => jupyter === 'up').length > 1;
    assert.equal(await world.run(30_000, hasTwoJupyters), false, logOf(world));
    await assertReplaced(world, leader);
  });

scenario('members that all respond are replaced within the same etcd cluster', async (world, containers) => {
  markGone(world, containers);
  await assertWaits(world);
  await assertReplaced(world, containers);
});

for (const count of [2, 3])
  for (const restarts of [false, true])
    scenario(
      `${count} of 3 partitioned members wait for recover${restarts ? ', across a daemon restart' : ''}`,
      async (world, containers) => {
        const gone = containers.slice(0, count);
        partition(world, gone);
        markGone(world, gone);
        await assertWaits(world);
        if (restarts) {
          world.killDaemon();
          world.restartDaemon();
          await assertWaits(world);
        }
        stopContainers(world, gone);
        world.recover();
        await assertReplaced(world, gone);
        assert.equal(world.eventsOf(count === 3 ? 'etcd.all_members_lost' : 'quorum.recovered').length, 1);
      },
    );

scenario('without a survivor, recover fails while an agent is not marked gone', async (world, containers) => {
  partition(world, containers);
  markGone(world, containers.slice(1));
  await assertWaits(world);
  world.recover();
  await assertWaits(world);
  assert.match(world.eventsOf('quorum.recovery_failed')[0]?.fields.reason ?? '', /mark their agents gone/);
});
