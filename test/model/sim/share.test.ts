/** The simulated share behaves like a replicated volume, and the checker detects lost saves and unsafe kills. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimShare } from '../../../src/sim/share.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { SimWorld } from '../../../src/sim/world.ts';

function volume(): { clock: VirtualClock; network: Network; share: SimShare } {
  const clock = new VirtualClock();
  const network = new Network(clock, new Random(1));
  const share = new SimShare(clock, network);
  for (const agentId of ['a', 'b', 'c', 'd']) share.addAgent(agentId);
  return { clock, network, share };
}

test('every host reads a write, including one without a replica and one that was partitioned at the time', async () => {
  const { network, share } = volume();
  assert.deepEqual(share.holders, ['a', 'b', 'c']);
  network.cut('c');
  await share.write('d', 'f', '1');
  assert.throws(() => share.readNow('c', 'f'), /Transport endpoint is not connected/);
  network.heal('c');
  for (const client of ['a', 'b', 'c', 'd']) assert.equal(share.readNow(client, 'f'), '1');
  // The read repaired replica c, so b and c suffice without a.
  network.cut('a');
  assert.equal(share.readNow('c', 'f'), '1');
});

test('a client that reaches no majority of the replicas can neither write nor read', async () => {
  const { network, share } = volume();
  await share.write('a', 'f', '1');
  network.cut('a', 'b');
  network.cut('a', 'c');
  await assert.rejects(share.write('a', 'f', '2'), /not connected/);
  assert.equal(share.readNow('b', 'f'), '1');
  assert.equal(share.isThere('a'), false);
});

test('a lost replica stalls all clients, which resume in order, and is healed when it returns', async () => {
  const { clock, network, share } = volume();
  await share.write('a', 'f', '1');
  assert.equal(share.loseReplica('b', 3_000), true);
  const done: string[] = [];
  const writes = ['2', '3'].map((text) => share.write('a', 'f', text).then(() => done.push(text)));
  await Promise.resolve();
  assert.deepEqual(done, []);
  // Losing a second replica would break the majority, so it is refused.
  assert.equal(share.loseReplica('c', 3_000), false);
  while (clock.step());
  await Promise.all(writes);
  assert.deepEqual([done, clock.now()], [['2', '3'], 3_000]);
  share.bringBack('b');
  network.cut('a');
  assert.equal(share.readNow('b', 'f'), '3');
});

test('an interrupted probe leaves its file, which a later probe deletes once it is old', async () => {
  const { clock, share } = volume();
  void share.probe('a', () => false);
  await Promise.resolve();
  while (clock.step());
  assert.equal(share.probesLeft().length, 1);
  clock.setTimeout(() => undefined, 61_000);
  while (clock.step());
  const probe = share.probe('b', () => true);
  for (let k = 0; k < 20; k += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    while (clock.step());
  }
  await probe;
  assert.deepEqual(share.probesLeft(), []);
});

test('both the convergence check and the simulated user detect the loss of an acknowledged save', async () => {
  const world = new SimWorld({ seed: 4, size: 3, agents: 3 });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy() && world.user.acknowledged > 1), world.failedCheck() ?? '');
  assert.deepEqual(world.violations, []);
  await world.containers.share.write('agent1', world.user.notebook, '0');
  assert.match(world.failedCheck() ?? '', /reads save 0 of a notebook whose save \d+ was acknowledged/);
  await world.run(60_000);
  assert.match(world.violations[0] ?? '', /a user reads save 0 of a notebook whose save \d+ was acknowledged/);
  world.end();
});

test('the checker detects a kill that breaks the quorum', async () => {
  const world = new SimWorld({ seed: 4, size: 3, agents: 3 });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.isHealthy()), world.failedCheck() ?? '');
  await world.run(5_000);
  const [first, second] = world.containers.living;
  world.safety.kill('daemon-1', first?.taskId ?? '');
  assert.deepEqual(world.violations, [], 'the others are a quorum');
  world.containers.freeze(second?.taskId ?? '', true);
  world.safety.kill('daemon-1', first?.taskId ?? '');
  assert.match(world.violations[0] ?? '', /^daemon-1 kills .* and breaks the quorum: 1 of 3 voters remain$/);
  world.end();
});
