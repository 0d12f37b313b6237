// @tags ci
/** Under every fault of the demo, the inspector's headline must not show a better status than an external client experiences. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveWorld } from '../../../src/sim/demo/live-world.ts';
import { clusterIn } from '../../../src/inspector/facts.ts';
import { headlineOf, type Headline } from '../../../src/inspector/web/headline.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { faults } from '../../../src/sim/faults.ts';

/** Minimum time for which headline and client are compared after a fault. The comparison continues until the cluster is healthy. */
const watchedMs = 12_000;
/** Maximum time to detect a storage outage: the probe interval plus the probe's timeout. */
const storageSeenWithinMs = limits.storageProbeEveryMs + limits.storageProbeMs;
const recoveryTimeoutMs = 10 * 60_000;

function headline({ feed }: LiveWorld): Headline | null {
  const cluster = clusterIn(feed.state);
  return cluster === null
    ? null
    : headlineOf(
        cluster,
        cluster.daemons.some(({ leads }) => leads),
      );
}

test('the headline never shows a good status while a client is refused, under any fault of the demo', async (context) => {
  const world = new LiveWorld({ name: 'demo', seed: 17, size: 3, speed: 0 });
  world.begin();
  const isHealthy = (): boolean => headline(world)?.title === 'Healthy' && world.isHealthy();
  const awaitRecovery = async (): Promise<void> => {
    for (let passedMs = 0; !isHealthy(); passedMs += 1_000) {
      assert.ok(passedMs < recoveryTimeoutMs, `not healthy: ${JSON.stringify(headline(world))}`);
      await world.pass(1_000);
    }
  };
  const falseHeadlines: string[] = [];
  let refused = 0;
  let withoutStorageMs = 0;
  try {
    await awaitRecovery();
    for (const { name } of faults) {
      const did = world.strike(name);
      assert.notEqual(did, null, name);
      for (let passedMs = 0; passedMs < watchedMs || !isHealthy(); passedMs += 1_000) {
        assert.ok(passedMs < recoveryTimeoutMs, `${name}: ${JSON.stringify(headline(world))}`);
        await world.pass(1_000);
        withoutStorageMs = world.hasStorage() ? 0 : withoutStorageMs + 1_000;
        if (world.isServing() && withoutStorageMs <= storageSeenWithinMs) continue;
        refused += 1;
        const shown = headline(world);
        if (shown?.tone === 'good') falseHeadlines.push(`${name} (${did}), after ${passedMs / 1_000} s: ${shown.title}`);
      }
    }
  } finally {
    world.end();
  }
  context.diagnostic(`${faults.length} faults, ${refused} seconds without an answer outside`);
  assert.deepEqual(falseHeadlines, []);
  assert.ok(refused > 10, 'the faults must cause refused requests');
});
