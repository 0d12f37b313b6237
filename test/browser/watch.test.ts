// @tags parallel
/** A failover in the demo, as a first-time viewer sees it: on the cards, and step by step. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import axe from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import { ringSize } from '#inspector/feed-format.ts';
import { savePicture } from '../support/pictures.ts';
import { slow } from '../support/tags.ts';
import { openDemo } from './open-demo.ts';
import { openBrowser } from './visitor.ts';
import { stepThroughFailover } from './watch-failover.ts';

let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

async function assertAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  const check = 'axe.run({ resultTypes: ["violations"], rules: { "target-size": { enabled: true } } })';
  assert.deepEqual(await page.evaluate(`${check}.then(({ violations }) => violations.map(({ id, nodes }) => id + nodes[0].html))`), []);
}

/** With this seed, Mesos reports a killed leader before etcd has elected the next. */
const reportFirst = 22;

test('after Kill leader the agents keep their places, and the dead container stays visible as lost', async () => {
  await using demo = await openDemo(browser, {}, 3, reportFirst);
  const { page, visitor } = demo;
  const places = () =>
    page.locator('.agent').evaluateAll((all) => all.map((each) => `${each.ariaLabel} at ${each.getBoundingClientRect().x}`));
  const [placesBefore, agent] = [await places(), demo.agentOfLeader()];
  const lost = page.getByRole('region', { name: agent }).locator('.container.lost');
  await demo.click('Kill leader');
  for (const forMs of [20, 80, 900, 1_000, 1_000, 5_000]) {
    await demo.pass(forMs);
    assert.deepEqual(await places(), placesBefore);
    if (forMs > 20) assert.match(await lost.innerText(), /^demo-0\s+Lost /);
    assert.doesNotMatch(await visitor.text('.recent-events'), /unhealthy cluster/);
    for (const text of await page.locator('.headline, .container h3, .recent-events').allInnerTexts()) assert.doesNotMatch(text, /s\d-i\d/);
    if (forMs !== 80) continue;
    const leader = page.getByRole('region', { name: demo.agentOfLeader() }).locator('.container');
    const trailOf = (card: typeof lost) => card.locator(':is(.passed, [aria-current]) > :first-child').allInnerTexts();
    assert.deepEqual(await trailOf(lost), ['Hosting Jupyter', 'Lost', 'Replacing']);
    assert.deepEqual(await trailOf(leader), ['Follower', 'Leader', 'Hosting Jupyter']);
    await assertAccessible(page);
  }
  assert.equal(await lost.locator('[aria-current]').innerText(), 'Lost');
  await demo.pass(40_000);
  assert.equal(await page.locator('.container.lost, .strip .passed').count(), 0, 'the trail has faded');
  visitor.assertClean();
});

test('after Kill daemon no daemon is active, Jupyter still serves, and no container is lost', async () => {
  await using demo = await openDemo(browser);
  const { page, visitor } = demo;
  const lit = () => page.locator('.strip [aria-current]').allInnerTexts();
  const litBefore = await lit();
  await demo.click('Kill daemon');
  await demo.pass(100);
  assert.match(await visitor.text('.headline'), /No daemon is active\s+Jupyter still serves/);
  await demo.pass(1_050);
  assert.match(await visitor.text('.headline'), /adopting the containers\s+Jupyter still serves.*3 \/ 3/s);
  assert.deepEqual(await lit(), litBefore);
  await demo.pass(5_000);
  await visitor.show('Incidents');
  assert.match(await visitor.text('.incidents .cause'), /SIGKILL to the daemon/);
  assert.match(await visitor.text('.incidents .steps'), /^fault[^a-z]+no daemon active[^a-z]+daemon active[^h]+healthy[^h]+$/);
  await page.getByRole('button', { name: 'Watch this incident' }).click();
  await page.locator('.watch-steps', { hasText: 'Jupyter kept serving' }).waitFor();
  visitor.assertClean();
});

for (const colorScheme of ['light', 'dark'] as const)
  test(`Watch this failover names both leaders and the downtime, and axe finds nothing (${colorScheme})`, async () => {
    await using demo = await openDemo(browser, { colorScheme }, 3, reportFirst);
    const { page, visitor } = demo;
    const oldAgent = demo.agentOfLeader();
    await demo.click('Kill leader');
    await demo.pass(10_000);
    await page.getByRole('button', { name: /^All \d+ faults$/ }).click();
    await assertAccessible(page);
    await page.keyboard.press('Escape');
    await visitor.show('Incidents');
    await assertAccessible(page);
    const downtime = await visitor.text('.incidents td.bad');
    await page.getByRole('button', { name: 'Watch this failover' }).click();
    // With reduced motion, it waits for the viewer.
    await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
    const sentences = await stepThroughFailover(page, async (sentence) => {
      const isBehind = /^A fault|has died/.test(sentence);
      assert.equal(await page.getByText('has not reacted yet').count(), Number(isBehind), sentence);
      if (sentence.includes('has died')) assert.match(await visitor.text('.watch-caption'), /began at .* the next steps went on/);
      if (sentence.includes('elects')) assert.match(await visitor.text('.watch-caption'), /ended at /);
      if (!sentence.startsWith('Jupyter starts')) return;
      await assertAccessible(page);
      if (colorScheme === 'light') await savePicture(page, 'inspector-watch-light');
    });
    assert.ok(sentences.some((sentence) => sentence.includes(`demo-0 (${oldAgent}) has died`)));
    assert.ok(sentences.at(-1)?.endsWith(`demo-0 (${demo.agentOfLeader()}) leads, and Jupyter was down for ${downtime}.`));
    assert.match(sentences.at(-2) ?? '', /joins etcd, and takes the hostname demo-[12]\.$/);
    assert.match(await visitor.text('.watch-outcome'), /Leader now\s+demo-0 \(\w+\), formerly demo-[12]/);
    const oldLeader = page.getByRole('region', { name: /^Old leader/ });
    assert.match(await oldLeader.innerText(), /replaced.*Replacing\s+[\d.]+ s$/s);
    assert.equal(await oldLeader.locator('[aria-current]').count(), 0);
    assert.ok(await page.locator('.watch-main').evaluate((main) => main.scrollHeight <= main.clientHeight), 'it fits on one screen');
    await page.setViewportSize({ width: 390, height: 844 });
    await assertAccessible(page);
    assert.ok(await page.locator('.view').evaluate((view) => view.scrollWidth <= view.clientWidth), 'it fits a phone');
    visitor.assertClean();
  });

test('the playback starts by itself, follows an ongoing failover, pauses at an arrow key, and has a link', async () => {
  await using demo = await openDemo(browser, { reducedMotion: 'no-preference' });
  const { page, visitor } = demo;
  await demo.click('Kill leader');
  await demo.pass(200);
  await page.clock.install();
  await page.getByRole('button', { name: 'Watch this failover' }).click();
  assert.equal(await page.getByRole('button', { name: 'Pause' }).count(), 1);
  await page.clock.runFor(4_000);
  await page.getByText(/^Step [2-8] of 8 so far$/).waitFor();
  await page.keyboard.press('ArrowLeft');
  await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
  const sentence = await visitor.text('.watch-sentence');
  await demo.world.pass(10_000);
  await page.clock.runFor(10_000);
  await page.getByText(/^Step \d of 11$/).waitFor();
  assert.equal(await visitor.text('.watch-sentence'), sentence);
  await page.reload();
  await page.locator('.watch-sentence', { hasText: sentence }).waitFor();
  await page.keyboard.press('Escape');
  await page.getByText('Healthy', { exact: true }).waitFor();
  visitor.assertClean();
});

test('the row and the playback of a double failover name both kills, and only one container as the leader', async () => {
  await using demo = await openDemo(browser, { viewport: { width: 1280, height: 720 } }, 5);
  const { page, visitor } = demo;
  const agents: string[] = [];
  for (const forMs of [1_000, 15_000]) {
    agents.push(demo.agentOfLeader());
    demo.world.strike('kill-leader');
    await demo.pass(forMs);
  }
  const kills = agents.map((agent) => `SIGKILL to the leader demo-0 (${agent})`);
  await visitor.show('Incidents');
  assert.equal((await visitor.text('.incidents .cause')).trim(), kills.join('; '));
  assert.deepEqual(
    (await page.locator('.outages li').allInnerTexts()).map((each) => each.replace(/^Down for \d+ ms: /, '')),
    kills,
  );
  await page.getByRole('button', { name: 'Watch this failover' }).click();
  await page.locator('.watch-steps button', { hasText: 'healthy again' }).click();
  assert.equal(await page.locator('.watch-steps button', { hasText: 'The route opens' }).count(), 2);
  await page
    .getByRole('region', { name: /^New leader/ })
    .getByText('now named demo-0')
    .waitFor();
  assert.equal(await page.getByText('now named demo-0').count(), 1);
  assert.equal(await page.getByRole('region', { name: /^Interim leader/ }).count(), 1);
  visitor.assertClean();
});

test('rows stay as they are after the page has dropped their events, and say so', slow, async () => {
  await using demo = await openDemo(browser);
  const { page, visitor } = demo;
  await visitor.show('Incidents');
  const causes: string[] = [];
  while (demo.world.feed.state.seq < 1.2 * ringSize) {
    causes.unshift(`SIGKILL to the leader demo-0 (${demo.agentOfLeader()})`);
    demo.world.strike('kill-leader');
    await demo.world.pass(8_000);
    await page.getByText(RegExp(`^${causes.length} incidents?$`)).waitFor();
  }
  const shown = async () => (await page.locator('.incidents .cause').allInnerTexts()).map((each) => each.trim());
  await page.getByText('Its events were dropped').first().waitFor();
  await page.getByText(/^The events begin at/).waitFor();
  assert.deepEqual(await shown(), causes);
  await page.getByRole('button', { name: 'Watch this failover' }).nth(1).click();
  await page.locator('.watch-sentence').waitFor();
  await visitor.show('Incidents');
  assert.deepEqual(await shown(), causes);
  visitor.assertClean();
});

test('forty incidents fit the window, and a click on a row opens it', async () => {
  await using demo = await openDemo(browser, { viewport: { width: 1280, height: 760 } });
  const { page, visitor } = demo;
  for (let count = 0; count < 40; count += 1) {
    demo.world.strike('move-leader');
    // A page that falls too far behind skips events. An incident ends only after a second of health.
    await demo.pass(3_500);
  }
  await visitor.show('Incidents');
  await page.getByText('40 incidents').waitFor();
  const { x, width } = (await page.locator('.incidents').boundingBox()) ?? assert.fail();
  assert.ok(x >= 0 && x + width <= 1280, `the table ends at ${x + width}`);
  await page.locator('.incidents td').first().click();
  await page.locator('.waterfall').waitFor();
  visitor.assertClean();
});
