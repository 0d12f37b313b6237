/** The storage keepers under faults. Every seeded run of `./regent test sim` adds one episode. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateKeepers } from './keeper-faults.ts';
import { SimKeepers, type KeptHost } from './keepers.ts';
import { Random } from '../../../src/sim/random.ts';
import { isFullRun } from '../../support/extent.ts';

const seedCount = isFullRun ? 1_000 : 15;

test(`keepers remove only faulty hosts, end each single fault in time, and admit every host again, on ${seedCount} seeds`, async (t) => {
  const counts = { fenced: 0, 'must leave': 0, 'has left': 0, 'no majority': 0, 'cannot fence': 0 };
  for (let seed = 1; seed <= seedCount; seed += 1) {
    const { violations, log } = await simulateKeepers(seed, 3);
    assert.deepEqual(violations, [], `seed ${seed}: ${violations[0]}\n${log.slice(-30).join('\n')}`);
    for (const what of Object.keys(counts) as (keyof typeof counts)[]) counts[what] += log.filter((line) => line.includes(what)).length;
  }
  assert.ok(!Object.values(counts).includes(0), JSON.stringify(counts));
  t.diagnostic(JSON.stringify(counts));
});

async function settledReplicas(): Promise<readonly [SimKeepers, KeptHost, KeptHost, KeptHost]> {
  const sim = new SimKeepers(new Random(1), 3);
  await sim.run(4_000);
  return [sim, ...(sim.hosts as readonly [KeptHost, KeptHost, KeptHost])];
}

test('a keeper that restarts beside a busy client does not have that client evicted', async () => {
  const [sim, host] = await settledReplicas();
  const { client } = host;
  host.isClientBusy = true;
  sim.killKeeper(host);
  sim.startKeeper(host);
  await sim.run(6_000);
  assert.deepEqual([sim.violations, sim.failedCheck(), host.client === client], [[], null, true]);
});

test("a partial partition spares Jupyter's host, also when the keeper that has ended it restarts", async () => {
  for (const isFirstServing of [true, false]) {
    const [sim, one, other, third] = await settledReplicas();
    const [serving, leaving] = isFirstServing ? [one, other] : [other, one];
    sim.servingHost = serving;
    sim.network.cut(one.name, other.name);
    await sim.run(8_000);
    sim.killKeeper(third);
    sim.startKeeper(third);
    for (let step = 0; step < 100; step += 1) {
      assert.deepEqual([serving.admission, leaving.admission, sim.failedRecovery(), sim.violations], ['all', 'none', null, []]);
      await sim.run(100);
    }
  }
});

test('an excluded replica returns if the host that it could not reach is lost', async () => {
  const [sim, one, other] = await settledReplicas();
  sim.servingHost = one;
  sim.network.cut(one.name, other.name);
  await sim.run(8_000);
  sim.powerOff(one);
  await sim.run(8_000);
  assert.deepEqual([other.admission, sim.failedRecovery(), sim.violations], ['all', null, []]);
});
