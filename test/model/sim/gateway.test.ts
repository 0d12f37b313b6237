/** A gateway must trust neither a stalled watch nor a lease under which etcd has not stored its report. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { faultNamed } from '../../../src/sim/faults.ts';
import { SimWorld } from '../../../src/sim/world.ts';

async function healthyWorld(seed: number): Promise<SimWorld> {
  const world = new SimWorld({ seed, size: 3, agents: 3 });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()), world.failedCheck() ?? '');
  return world;
}

describe('a simulated gateway', () => {
  test('follows later epochs although its watch has stalled', async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const world = await healthyWorld(seed);
      const [gateway] = world.gateways;
      const before = gateway?.open?.epoch ?? 0;
      world.store.isMute = true;
      faultNamed('kill-leader').strike(world, world.random);
      const isServed = await world.run(20_000, () => (gateway?.open?.epoch ?? 0) > before);
      world.end();
      assert.ok(isServed, world.violations[0] ?? `epoch ${before} was never replaced`);
    }
  });

  test('whose first reports are refused opens the route only after one is stored', async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const world = await healthyWorld(seed);
      const [gateway] = world.gateways;
      assert.ok(gateway !== undefined);
      gateway.kill();
      world.store.refusedReports = 3;
      gateway.start();
      await world.run(20_000, () => gateway.open !== null);
      const { refusedReports } = world.store;
      const isOpen = gateway.open !== null;
      world.end();
      assert.ok(isOpen, 'it does not serve');
      assert.equal(refusedReports, 0, 'it opened before its report was stored');
    }
  });
});
