/** The schedule of etcd snapshots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OnQuorumLoss } from '../../../src/domain/etcd/quorum-recovery.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { SimWorld } from '../../../src/sim/world.ts';

/** Time for a healthy cluster to list the snapshots and to take one. */
const soonMs = 5_000;

async function healthyWorld(onQuorumLoss: OnQuorumLoss = 'accept-loss'): Promise<SimWorld> {
  const world = new SimWorld({ seed: 1, size: 3, agents: 4, onQuorumLoss });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()));
  await world.run(soonMs);
  return world;
}

test('a new cluster takes a snapshot at once, and the next after one interval even if daemons change more often', async () => {
  const world = await healthyWorld();
  const counts = [world.containers.snapshots.length];
  for (let daemon = 0; daemon < 3; daemon += 1) {
    world.killDaemon();
    world.restartDaemon();
    await world.run(limits.snapshotEveryMs * 0.4);
    counts.push(world.containers.snapshots.length);
  }
  assert.deepEqual(counts, [1, 1, 1, 2]);
  world.end();
});

for (const survivors of [1, 0])
  test(`a snapshot is taken at once after a recovery with ${survivors} of 3 members left`, async () => {
    const world = await healthyWorld();
    const before = world.containers.snapshots.length;
    for (const { taskId } of world.containers.living.slice(survivors)) world.kill(taskId);
    assert.ok(await world.run(60_000, () => world.isHealthy()));
    await world.run(soonMs);
    assert.equal(world.containers.snapshots.length, before + world.eventsOf('etcd.log_saved').length + 1);
    world.end();
  });

for (const changesDaemon of [false, true])
  test(`no snapshot is taken until a late initial member has chosen its own${changesDaemon ? ', even by a new daemon' : ''}`, async () => {
    const world = await healthyWorld();
    const { containers } = world;
    // One more is the saved log of a dead member.
    const before = containers.snapshots.length + 1;
    const old = new Set(containers.living.map(({ taskId }) => taskId));
    const fresh = () => containers.living.filter(({ taskId }) => !old.has(taskId));
    for (const taskId of old) world.kill(taskId);
    assert.ok(await world.run(60_000, () => fresh().length === 3));
    const late = fresh().find(({ isMember }) => !isMember) ?? assert.fail();
    const isThere = containers.share.isThere.bind(containers.share);
    containers.share.isThere = (agentId) => agentId !== late.agentId && isThere(agentId);
    assert.ok(await world.run(60_000, () => fresh().filter(({ isMember }) => isMember).length === 2));
    if (changesDaemon) {
      world.killDaemon();
      world.restartDaemon();
    }
    await world.run(8_000);
    assert.deepEqual([late.alive, late.isMember, containers.snapshots.length], [true, false, before]);
    containers.share.isThere = isThere;
    assert.ok(await world.run(60_000, () => world.isHealthy()));
    await world.run(soonMs);
    assert.equal(containers.snapshots.length, before + 1);
    world.end();
  });

test('a survivor that is behind the newest snapshot takes none, so that a restart does not restore its older data', async () => {
  const world = await healthyWorld('ask');
  // Without a leader, a surviving voter is the source.
  const [survivor = assert.fail('no container'), ...others] = world.containers.living.toSorted((a, b) => a.taskId.localeCompare(b.taskId));
  world.etcd.moveLeaderTo(others[0]?.taskId ?? '');
  await world.run(soonMs);
  const takeSnapshot = async (): Promise<number> => {
    world.daemons.order(world.daemonPlace, { type: 'etcd.snapshot' });
    await world.run(2_000);
    return world.containers.snapshots.length;
  };
  world.network.cut(survivor.taskId);
  world.reconsider();
  world.etcd.step(world.leader ?? '', 'key', () => 'value');
  const count = await takeSnapshot();
  for (const { taskId } of others) world.kill(taskId);
  world.network.healAll();
  world.reconsider();
  await world.run(soonMs);
  assert.equal(await takeSnapshot(), count);
  assert.match(world.eventsOf('snapshot.failed')[0]?.sentence ?? '', /behind the newest snapshot/);
  world.end();
});
