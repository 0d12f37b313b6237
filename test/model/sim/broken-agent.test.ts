/** An agent on which every launch fails has the fewest containers, so placement would keep choosing it unless it is avoided. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { limits } from '../../../src/machines/shared/limits.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const onAgent = (world: SimWorld, agentId: string): readonly string[] =>
  world.containers.living.filter((container) => container.agentId === agentId).map(({ taskId }) => taskId);
const oneOn = (world: SimWorld, agentId: string): string => onAgent(world, agentId)[0] ?? assert.fail(`no container is on ${agentId}`);

async function becomesHealthy(world: SimWorld, withinMs: number): Promise<void> {
  const isHealthy = await world.run(withinMs, () => world.isHealthy());
  const story = world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
  assert.ok(isHealthy, `${world.violations[0] ?? world.failedCheck() ?? ''}\n${story}`);
}

async function replaceOnBrokenAgent(what: 'launches' | 'network', seed: number): Promise<SimWorld> {
  const world = new SimWorld({ seed, size: 3, agents: 3 });
  world.startDaemon();
  await becomesHealthy(world, 60_000);
  world.mesos.broken.set('agent2', what);
  world.kill(oneOn(world, 'agent2'));
  await world.run(1_000);
  await becomesHealthy(world, 300_000);
  assert.deepEqual(onAgent(world, 'agent2'), []);
  assert.ok(world.eventsOf('agent.avoided').some(({ fields }) => fields.agent === 'agent2'));
  return world;
}

describe('a broken agent', () => {
  for (const what of ['launches', 'network'] as const) {
    test(`(${what}) is avoided, so that the cluster becomes healthy without it`, async () => {
      for (let seed = 1; seed <= 5; seed += 1) (await replaceOnBrokenAgent(what, seed)).end();
    });
  }

  test('gets a container again some time after its repair', async () => {
    const world = await replaceOnBrokenAgent('launches', 7);
    world.mesos.broken.clear();
    await world.run(limits.avoidAgentMs + 2 * limits.rebalanceEveryMs);
    await becomesHealthy(world, 60_000);
    assert.equal(onAgent(world, 'agent2').length, 1);
    world.end();
  });
});
