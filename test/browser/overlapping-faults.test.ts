// @tags parallel
/** What the demo's list and playback say if faults overlap. watch.test.ts has the double failover. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { openDemo } from './open-demo.ts';
import { laptop, readIncident, type Reading } from './read-incident.ts';
import { openBrowser } from './visitor.ts';

type Demo = Awaited<ReturnType<typeof openDemo>>;

let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

/** Lets the cluster recover, and reads its only incident. */
async function readRecovered(demo: Demo): Promise<Reading> {
  const { page, visitor, world } = demo;
  do await demo.pass(5_000);
  while (!world.isHealthy());
  await visitor.show('Incidents');
  const reading = await readIncident(page.locator('.incidents tbody tr'));
  const { y, height } = (await page.getByRole('region', { name: /^Failover: / }).boundingBox()) ?? assert.fail();
  const main = (await page.locator('.watch-main').boundingBox()) ?? assert.fail();
  assert.ok(y + height <= main.y + main.height + 1, "the failover's stages are in sight");
  for (const outage of reading.outages) assert.ok(reading.outcome['Downtime']?.includes(outage), 'the playback blames the same fault');
  visitor.assertClean();
  return reading;
}

const injectedIn = ({ steps }: Reading): readonly string[] =>
  steps.flatMap((step) => /^A fault is injected: (.*)\.$/.exec(step)?.[1] ?? []);

test('a follower and the leader that are killed while the clock is stopped are both in the row and in the playback', async () => {
  await using demo = await openDemo(browser, { viewport: laptop }, 7);
  const leader = `demo-0 (${demo.agentOfLeader()})`;
  await demo.click('Kill follower');
  await demo.click('Kill leader');
  const reading = await readRecovered(demo);
  const follower = /^SIGKILL to (demo-[1-6] \(agent\d\))$/.exec(reading.faults[0] ?? '')?.[1];
  assert.deepEqual(reading.faults, [`SIGKILL to ${follower}`, `SIGKILL to the leader ${leader}`]);
  assert.deepEqual(injectedIn(reading), reading.faults);
  assert.deepEqual(reading.outages, [`Down for ${reading.downtime}: SIGKILL to the leader ${leader}`]);
  assert.equal(reading.outcome['Lost'], `${leader}, ${follower}`);
});

test('the kill of the leader during a rollout causes the downtime, and what the rollout stops is not lost', async () => {
  await using demo = await openDemo(browser, { viewport: laptop }, 5);
  demo.world.strike('rollout');
  await demo.pass(500);
  const leader = `demo-0 (${demo.agentOfLeader()})`;
  await demo.click('Kill leader');
  const { downtime, outages, outcome } = await readRecovered(demo);
  assert.deepEqual(outages, [`Down for ${downtime}: SIGKILL to the leader ${leader}`]);
  assert.equal(outcome['Lost'], leader);
  assert.match(outcome['Stopped'] ?? '', /^demo-[1-4] \(agent\d\)/);
  assert.equal(await demo.page.locator('.watch-row .passed[data-stage="Lost"]').count(), 1);
});

test("the leader's death after the daemon's causes the downtime, which includes the wait for a daemon", async () => {
  await using demo = await openDemo(browser, { viewport: laptop });
  const kill = `SIGKILL to the leader demo-0 (${demo.agentOfLeader()})`;
  await demo.click('Kill daemon');
  await demo.click('Kill leader');
  const reading = await readRecovered(demo);
  assert.match(reading.faults[0] ?? '', /^SIGKILL to the daemon/);
  assert.deepEqual(injectedIn(reading), [reading.faults[0], kill]);
  assert.deepEqual(
    reading.outages.map((each) => each.replace(/[\d.]+ s of/, 'some of')),
    [`Down for ${reading.downtime}: ${kill}, and at least some of waiting for a daemon`],
  );
});

test("if most of seven containers die, the survivors that Regent's recovery leaves out are stopped, not lost", async () => {
  await using demo = await openDemo(browser, { viewport: laptop }, 7);
  demo.world.strike('kill-majority');
  const { faults, steps, outcome } = await readRecovered(demo);
  const namesIn = (text = ''): readonly string[] => text.match(/demo-\d \(agent\d\)/g)?.toSorted() ?? [];
  assert.deepEqual([faults.length, namesIn(faults[0]).length], [1, 4]);
  assert.deepEqual(namesIn(outcome['Lost']), namesIn(faults[0]));
  const stops = steps.filter((step) => /^Regent stops .*: its own recovery of etcd has left this member out\.$/.test(step));
  assert.deepEqual([stops.length, namesIn(stops.join())], [2, namesIn(outcome['Stopped'])]);
});
