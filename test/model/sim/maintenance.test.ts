/** Mesos announces maintenance of a host. The daemon must move its containers and then accept the inverse offer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../src/sim/world.ts';

const logOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

test("a host with scheduled maintenance is drained, even the leader's, and Jupyter moves elsewhere", async () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 4 });
    world.startDaemon();
    const becomesHealthy = async (): Promise<void> => {
      const isHealthy = await world.run(120_000, () => world.isHealthy());
      assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
    };
    await becomesHealthy();
    const leader = world.containers.all.get(world.truth()?.leader ?? '') ?? assert.fail('there is no leader');
    const agent = world.mesos.agents.get(leader.agentId) ?? assert.fail('there is no agent');
    world.mesos.maintain(agent, true);
    const isEmpty = await world.run(120_000, () => agent.tasks.size === 0 && world.mesos.askedBack(agent).length === 0);
    assert.ok(isEmpty, `seed ${seed}: ${agent.agentId} is not empty\n${logOf(world)}`);
    await becomesHealthy();
    await world.run(60_000);
    assert.equal(agent.tasks.size, 0, `seed ${seed}: it is used again\n${logOf(world)}`);
    assert.equal(world.eventsOf('agent.maintenance').filter(({ fields }) => fields.agent === agent.agentId).length, 1, logOf(world));
    world.mesos.maintain(agent, false);
    await becomesHealthy();
    assert.deepEqual(world.violations, []);
    world.end();
  }
});

test('certificates are renewed during a pause of two hours, also by a daemon that started paused', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3 });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()));
  world.give({ ...world.commands, isPaused: true });
  for (const daemon of ['first', 'second']) {
    await world.run(3_600_000);
    assert.ok(world.store.commands.isPaused);
    const agesMs = world.containers.living.map(({ certifiedMs }) => world.clock.now() - certifiedMs);
    assert.equal(agesMs.filter((ageMs) => ageMs < 600_000).length, 3, `${daemon} daemon: ${agesMs.join()}`);
    world.killDaemon();
    world.restartDaemon();
  }
  assert.deepEqual(world.violations, []);
  world.end();
});
