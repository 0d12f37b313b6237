/** Whatever befalls the demo's world: what the page says on top is never better than what a client outside gets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveWorld } from '../../src/cli/demo/live-world.ts';
import { clusterIn } from '../../src/inspector/facts.ts';
import { headlineOf, type Headline } from '../../src/inspector/web/headline.ts';
import { limits } from '../../src/machines/limits.ts';
import { faults } from '../../src/sim/faults.ts';

/** After a fault the two are compared for so long, and on until all is whole. */
const watchedMs = 12_000;
/** The storage is tried so often, and may take so long to answer. */
const storageSeenWithinMs = limits.storageProbeEveryMs + limits.storageProbeMs;
const mendedWithinMs = 10 * 60_000;

function headline({ feed }: LiveWorld): Headline | null {
  const cluster = clusterIn(feed.state);
  return cluster === null
    ? null
    : headlineOf(
        cluster,
        cluster.daemons.some(({ leads }) => leads),
      );
}

test('never is all told whole while a client outside is refused, second by second after each fault of the demo', async (context) => {
  const world = new LiveWorld({ name: 'demo', seed: 17, size: 3, speed: 0 });
  world.begin();
  const isWhole = (): boolean => headline(world)?.title === 'Healthy' && world.isWhole();
  const mended = async (): Promise<void> => {
    for (let passedMs = 0; !isWhole(); passedMs += 1_000) {
      assert.ok(passedMs < mendedWithinMs, `not whole: ${JSON.stringify(headline(world))}`);
      await world.pass(1_000);
    }
  };
  const lies: string[] = [];
  let refused = 0;
  let withoutStorageMs = 0;
  try {
    await mended();
    for (const { name } of faults) {
      const did = world.strike(name);
      assert.notEqual(did, null, name);
      for (let passedMs = 0; passedMs < watchedMs || !isWhole(); passedMs += 1_000) {
        assert.ok(passedMs < mendedWithinMs, `${name}: ${JSON.stringify(headline(world))}`);
        await world.pass(1_000);
        withoutStorageMs = world.hasStorage() ? 0 : withoutStorageMs + 1_000;
        if (world.isServing() && withoutStorageMs <= storageSeenWithinMs) continue;
        refused += 1;
        const said = headline(world);
        if (said?.tone === 'good') lies.push(`${name} (${did}), after ${passedMs / 1_000} s: ${said.title}`);
      }
    }
  } finally {
    world.end();
  }
  context.diagnostic(`${faults.length} faults, ${refused} seconds without an answer outside`);
  assert.deepEqual(lies, []);
  assert.ok(refused > 10, 'the faults are felt outside');
});
