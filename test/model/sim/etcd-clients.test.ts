/** Clients use the cluster etcd while most of its members die. Every write that a survivor received must be kept. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { etcdAnswersWithinMs } from '../../../src/sim/etcd-clients.ts';
import { faultNamed } from '../../../src/sim/faults.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const logOf = (world: SimWorld): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');

async function becomesHealthy(world: SimWorld): Promise<void> {
  assert.ok(await world.run(60_000, () => world.isHealthy()), `${world.violations[0] ?? world.failedCheck() ?? ''}\n${logOf(world)}`);
}

describe('etcd that has lost its quorum', () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    test(`recovers from the most up-to-date survivor and keeps its writes (seed ${seed})`, async () => {
      const world = new SimWorld({ seed, size: 5, agents: 5 });
      world.startDaemon();
      await becomesHealthy(world);
      // Replication lag leaves the members at different points in the log.
      world.etcd.lagMs = 15_000;
      await world.run(5_000);
      assert.notEqual(faultNamed('kill-majority').strike(world, new Random(seed)), null);
      await becomesHealthy(world);
      assert.ok(world.eventsOf('quorum.forced').length > 0);
      world.etcdClients.leave();
      await world.run(etcdAnswersWithinMs);
      assert.deepEqual([world.violations[0], world.etcdClients.lost()], [undefined, null], logOf(world));
      world.end();
    });
  }
});

test('a restore brings back the keys of the snapshot, and later client requests are checked against those', async () => {
  const world = new SimWorld({ seed: 5, size: 3, agents: 3 });
  const keys = (): string => JSON.stringify([...(world.etcd.truth(world.name)?.keys ?? [])]);
  world.startDaemon();
  await becomesHealthy(world);
  assert.ok(await world.run(30_000, () => world.containers.snapshots.length === 1), 'a new cluster takes a snapshot by itself');
  assert.ok(world.daemons.order(world.daemonPlace, { type: 'etcd.snapshot' }));
  assert.ok(await world.run(30_000, () => world.containers.snapshots.length === 2));
  const [file = ''] = world.containers.snapshots;
  const then = keys();
  await world.run(20_000);
  assert.notEqual(keys(), then, 'nothing was written since');
  assert.ok(world.daemons.order(world.daemonPlace, { type: 'etcd.restore', file }));
  assert.ok(await world.run(30_000, () => keys() === then), logOf(world));
  await world.run(20_000);
  assert.ok(world.eventsOf('snapshot.restored').length > 0);
  world.etcdClients.leave();
  await world.run(etcdAnswersWithinMs);
  assert.deepEqual([world.violations[0], world.etcdClients.lost()], [undefined, null], logOf(world));
  world.end();
});
