/** A Jupyter that does not start: in one container, which is replaced, or in all of them, for which no container is to blame. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../src/sim/world.ts';

async function whole(seed: number): Promise<SimWorld> {
  const world = new SimWorld({ seed, size: 3, agents: 3 });
  world.startDaemon();
  await becomesWhole(world);
  return world;
}

async function becomesWhole(world: SimWorld): Promise<void> {
  assert.ok(await world.run(150_000, () => world.isWhole()), `${world.violations[0] ?? world.notYet() ?? ''}\n${tell(world)}`);
}

function tell(world: SimWorld): string {
  return world.story.map(({ atMs, source, sentence }) => `${Math.round(atMs)} ${source}: ${sentence}`).join('\n');
}

test('where Jupyter starts nowhere no container is ended, why is said, and it serves again once it can start', async () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const world = await whole(seed);
    const before = world.containers.living.map(({ taskId }) => taskId).toSorted();
    world.containers.brokenJupyter = 'everywhere';
    world.containers.killJupyter(world.leader ?? assert.fail('no container leads'));
    await world.run(300_000);
    const story = tell(world);
    assert.deepEqual(world.containers.living.map(({ taskId }) => taskId).toSorted(), before, `seed ${seed}\n${story}`);
    assert.deepEqual(world.eventsOf('container.evicting'), [], `seed ${seed}\n${story}`);
    assert.ok(
      world.eventsOf('jupyter.failing').some(({ fields }) => fields.reason.startsWith('ModuleNotFoundError')),
      `seed ${seed}\n${story}`,
    );
    // One at first, and one more each time that what failed elsewhere is tried again, with pauses that have grown by then.
    assert.ok(
      new Set(world.eventsOf('leader.elected').map(({ fields }) => fields.term)).size <= 4,
      `seed ${seed}: too many handings over\n${story}`,
    );
    world.containers.brokenJupyter = null;
    await becomesWhole(world);
    assert.deepEqual(world.containers.living.map(({ taskId }) => taskId).toSorted(), before, `seed ${seed}\n${tell(world)}`);
    world.end();
  }
});

test('a container in which only Jupyter fails hands the leadership over, and is replaced once Jupyter serves elsewhere', async () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const world = await whole(seed);
    const { leader } = world;
    assert.ok(leader !== null);
    world.containers.brokenJupyter = leader;
    world.containers.killJupyter(leader);
    await world.run(60_000);
    await becomesWhole(world);
    const story = tell(world);
    assert.ok(!world.containers.living.some(({ taskId }) => taskId === leader), `seed ${seed}: it lives on\n${story}`);
    assert.equal(world.containers.all.size, 4, `seed ${seed}\n${story}`);
    const codes = world.story.map(({ event }) => event?.code);
    const exposedAgain = codes.indexOf('route.opened', codes.indexOf('jupyter.relocating'));
    assert.ok(codes.indexOf('container.evicting') > exposedAgain, `seed ${seed}\n${story}`);
    assert.ok(exposedAgain > 0);
    world.end();
  }
});

test('without the shared storage Jupyter starts nowhere: no container is blamed, none asked to lead', async () => {
  const world = await whole(3);
  world.containers.share.isAway = true;
  world.containers.killJupyter(world.leader ?? assert.fail('no container leads'));
  await world.run(400_000);
  const story = tell(world);
  assert.deepEqual([...world.eventsOf('container.evicting'), ...world.eventsOf('jupyter.relocating')], [], story);
  assert.ok(world.eventsOf('jupyter.storage_unusable').length > 0, story);
  world.containers.share.isAway = false;
  await becomesWhole(world);
  assert.equal(world.containers.all.size, 3, tell(world));
  world.end();
});
