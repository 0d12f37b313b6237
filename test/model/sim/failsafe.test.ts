/** Gateways without the infra etcd. The world checks its invariants after every event. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { masterPlace } from '../../../src/sim/mesos.ts';
import type { SimContainer } from '../../../src/sim/containers.ts';
import type { SimGateway } from '../../../src/sim/sim-gateway.ts';
import { storePlace } from '../../../src/sim/store.ts';
import { SimWorld } from '../../../src/sim/world.ts';

type Scenario = (world: SimWorld, leader: SimContainer, gateway: SimGateway) => unknown;

async function reach(world: SimWorld, isReached: () => boolean): Promise<void> {
  assert.ok(await world.run(180_000, isReached), world.violations[0] ?? world.failedCheck() ?? 'not reached');
}

async function simulate(seeds: number, scenario: Scenario): Promise<void> {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3, gateways: 2 });
    try {
      world.startDaemon();
      await reach(world, () => world.isHealthy());
      await scenario(world, world.containers.all.get(world.leader ?? '') ?? assert.fail(), world.gateways[0] ?? assert.fail());
      assert.deepEqual(world.violations, []);
    } finally {
      world.end();
    }
  }
}

test('the same Jupyter serves without a gap during and after five minutes without the infra etcd', () =>
  simulate(3, async (world, leader) => {
    const { jupyters } = leader;
    const hasGap = (): boolean => world.gateways.some((gateway) => world.user.answering(gateway) !== leader.taskId);
    world.network.cut(storePlace);
    assert.equal(await world.run(300_000, hasGap), false);
    assert.ok(world.gateways.every(({ isFailsafe }) => isFailsafe));
    world.network.heal(storePlace);
    world.restartDaemon();
    assert.equal(await world.run(60_000, hasGap), false);
    assert.ok(world.isHealthy(), world.failedCheck() ?? '');
    assert.ok(world.gateways.every(({ isFailsafe }) => !isFailsafe));
    assert.equal(leader.jupyters, jupyters);
  }));

/** Only the gateways still reach the leader. */
function isolate(world: SimWorld, leader: SimContainer): void {
  const peers = world.containers.living.filter((other) => other !== leader).map(({ taskId }) => taskId);
  for (const place of [...peers, ...world.daemons.places]) world.network.cut(leader.taskId, place);
  world.reconsider();
}

describe('a partitioned gateway never reaches the old Jupyter once the new one has started', () => {
  const faults: Readonly<Record<string, Scenario>> = {
    'the leader dies': (world, { taskId }) => world.kill(taskId, 'killed'),
    'the leader freezes': (world, { taskId }) => world.containers.freeze(taskId, true),
    'the leader is on its side of a partition': isolate,
    'the gateway freezes during that partition': (world, leader, { place }) => {
      isolate(world, leader);
      world.network.freeze(place);
      world.clock.setTimeout(() => world.network.wake(place), world.random.int(1_000, 6_000));
    },
    'Mesos had lost the agent before that partition': async (world, leader) => {
      world.network.cut(leader.agentId, masterPlace);
      world.reconsider();
      await reach(world, () => world.eventsOf('container.unreachable').length > 0);
      isolate(world, leader);
    },
  };
  for (const [name, strike] of Object.entries(faults))
    test(name, () =>
      simulate(8, async (world, leader, gateway) => {
        world.network.cut(gateway.place, storePlace);
        await world.run(5_000, () => false);
        assert.ok(gateway.isFailsafe);
        await strike(world, leader, gateway);
        await reach(world, () => ![null, leader.taskId].includes(world.store.route.container));
        assert.equal(await world.run(10_000, () => gateway.open !== null), false);
        world.network.heal(gateway.place, storePlace);
        await reach(world, () => gateway.open?.epoch === world.store.route.epoch);
      }),
    );
});
