/** An infra etcd that is reachable but rejects writes must not be blamed on any container or agent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../src/sim/world.ts';

test('whenever the infra etcd begins to reject writes, no container is evicted and no agent is avoided', async () => {
  for (let seed = 1; seed <= 24; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3 });
    world.startDaemon();
    await world.run(100 * seed);
    world.store.refusesWrites = true;
    await world.run(20_000);
    world.store.refusesWrites = false;
    const isHealthy = await world.run(60_000, () => world.isHealthy());
    const story = world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
    assert.ok(isHealthy, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}\n${story}`);
    assert.deepEqual([...world.eventsOf('container.evicting'), ...world.eventsOf('agent.avoided')], [], `seed ${seed}\n${story}`);
    assert.equal(world.containers.all.size, 3, `seed ${seed}: a container was launched in place of another\n${story}`);
    world.end();
  }
});
