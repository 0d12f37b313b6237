/** Scaling a running cluster up and down. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const logOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

async function scaleTo(world: SimWorld, size: number): Promise<void> {
  world.give({ ...defaultCommands, size });
  const isDone = await world.run(300_000, () => world.containers.living.length === size && world.truth()?.members.length === size);
  assert.ok(isDone, `${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
}

async function becomesHealthy(world: SimWorld): Promise<void> {
  const isHealthy = await world.run(120_000, () => world.isHealthy());
  assert.ok(isHealthy, `${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
}

describe('scaling', () => {
  for (const [from, to] of [
    [3, 5],
    [5, 3],
    [7, 3],
  ] as const) {
    test(`${from} containers scale to ${to}, and back to ${from}`, async () => {
      for (let seed = 1; seed <= 3; seed += 1) {
        const world = new SimWorld({ seed, size: from, agents: 4 });
        world.startDaemon();
        await becomesHealthy(world);
        await scaleTo(world, to);
        world.give(defaultCommands);
        await becomesHealthy(world);
        await world.run(2 * limits.rebalanceEveryMs);
        await becomesHealthy(world);
        world.end();
      }
    });
  }
});
