/** Jupyter fails to start. If that affects one container, it is replaced; if it affects all of them, none is. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../src/sim/world.ts';

async function healthyWorld(seed: number): Promise<SimWorld> {
  const world = new SimWorld({ seed, size: 3, agents: 3 });
  world.startDaemon();
  await becomesHealthy(world);
  return world;
}

async function becomesHealthy(world: SimWorld): Promise<void> {
  assert.ok(await world.run(150_000, () => world.isHealthy()), `${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
}

function logOf(world: SimWorld): string {
  return world.story.map(({ atMs, source, sentence }) => `${Math.round(atMs)} ${source}: ${sentence}`).join('\n');
}

test('if Jupyter starts nowhere, no container is evicted, the reason is reported, and it serves again once it can start', async () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const world = await healthyWorld(seed);
    const before = world.containers.living.map(({ taskId }) => taskId).toSorted();
    world.containers.brokenJupyter = 'everywhere';
    world.containers.killJupyter(world.leader ?? assert.fail('no container leads'));
    await world.run(300_000);
    const story = logOf(world);
    assert.deepEqual(world.containers.living.map(({ taskId }) => taskId).toSorted(), before, `seed ${seed}\n${story}`);
    assert.deepEqual(world.eventsOf('container.evicting'), [], `seed ${seed}\n${story}`);
    assert.ok(
      world.eventsOf('jupyter.failing').some(({ fields }) => fields.reason.startsWith('ModuleNotFoundError')),
      `seed ${seed}\n${story}`,
    );
    // Leadership moves once at first, and again at each retry of the other containers. The growing backoff bounds the total.
    assert.ok(
      new Set(world.eventsOf('leader.elected').map(({ fields }) => fields.term)).size <= 4,
      `seed ${seed}: too many leadership transfers\n${story}`,
    );
    world.containers.brokenJupyter = null;
    await becomesHealthy(world);
    assert.deepEqual(world.containers.living.map(({ taskId }) => taskId).toSorted(), before, `seed ${seed}\n${logOf(world)}`);
    world.end();
  }
});

test('a container in which only Jupyter fails transfers leadership, and is replaced once Jupyter serves elsewhere', async () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const world = await healthyWorld(seed);
    const { leader } = world;
    assert.ok(leader !== null);
    world.containers.brokenJupyter = leader;
    world.containers.killJupyter(leader);
    await world.run(60_000);
    await becomesHealthy(world);
    const story = logOf(world);
    assert.ok(!world.containers.living.some(({ taskId }) => taskId === leader), `seed ${seed}: it was not replaced\n${story}`);
    assert.equal(world.containers.all.size, 4, `seed ${seed}\n${story}`);
    const codes = world.story.map(({ event }) => event?.code);
    const routeReopened = codes.indexOf('route.opened', codes.indexOf('jupyter.relocating'));
    assert.ok(codes.indexOf('container.evicting') > routeReopened, `seed ${seed}\n${story}`);
    assert.ok(routeReopened > 0);
    world.end();
  }
});

test('if Jupyter cannot start because the share is unavailable, no container is evicted and leadership does not move', async () => {
  const world = await healthyWorld(3);
  world.containers.share.isAway = true;
  world.containers.killJupyter(world.leader ?? assert.fail('no container leads'));
  await world.run(400_000);
  const story = logOf(world);
  assert.deepEqual([...world.eventsOf('container.evicting'), ...world.eventsOf('jupyter.relocating')], [], story);
  assert.ok(world.eventsOf('jupyter.storage_unusable').length > 0, story);
  world.containers.share.isAway = false;
  await becomesHealthy(world);
  assert.equal(world.containers.all.size, 3, logOf(world));
  world.end();
});
