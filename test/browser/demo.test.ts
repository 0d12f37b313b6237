// @tags parallel
/** `regent demo` in a browser: its fault buttons, and what the page shows during an outage. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { startDemo } from '../../src/sim/demo/start.ts';
import { faults } from '../../src/sim/faults.ts';
import { handleOf, openBrowser, Visitor } from './visitor.ts';

let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

test('the button kills the leader, the page shows the new one, and pausing stops the simulation', async () => {
  const demo = await startDemo({ speed: 10, size: 3, seed: 21, port: 0 });
  try {
    await using visitor = await Visitor.open(browser, demo.url);
    await visitor.ready();
    const { page } = visitor;
    await page.getByText('Healthy', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Kill leader' }).click();
    await page.locator('.toast', { hasText: /^SIGKILL to the leader demo-0 \(agent\d\)$/ }).waitFor();
    await page
      .getByText(/Jupyter on demo-0 \(agent\d\) \(epoch [34]\)/)
      .first()
      .waitFor();
    await page.getByText('Healthy', { exact: true }).waitFor();

    await page.getByRole('button', { name: 'Stop clock' }).click();
    await page.getByText('The simulated clock is stopped.').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Stop clock' }).getAttribute('aria-pressed'), 'true');
    assert.equal(demo.world.speed, 0);

    const boxOf = async (selector: string) => (await page.locator(selector).boundingBox()) ?? assert.fail(selector);
    const [toast, view] = [await boxOf('.toast'), await boxOf('.view')];
    assert.ok(toast.y > view.y + view.height / 2 && toast.y + toast.height <= view.y + view.height, 'the toast covers no toolbar');
    await page.getByRole('button', { name: /^All \d+ faults$/ }).click();
    assert.equal(await page.locator('.fault-menu').getByRole('group').getByRole('button').count(), faults.length);
    assert.ok((await boxOf('.shell > :has(> .time)')).height < 0.18 * 900, 'the controls stay low with all faults open');
    await page.getByRole('group', { name: 'Mesos' }).getByRole('button', { name: 'Mesos rescinds all offers' }).click();
    await page.locator('.toast', { hasText: 'all offers are rescinded' }).waitFor();
    await page.locator('.fault-menu').waitFor({ state: 'hidden' });

    for (const viewport of [
      { width: 390, height: 844 },
      { width: 360, height: 640 },
      { width: 320, height: 640 },
    ]) {
      await page.setViewportSize(viewport);
      const open = page.getByRole('button', { name: 'Faults', exact: true });
      await open.and(page.locator('[aria-pressed="false"]')).waitFor();
      const { height } = (await page.locator('.shell > :has(> .time)').boundingBox()) ?? assert.fail();
      assert.ok(height <= 0.15 * viewport.height, `with the faults the controls take ${height} px of ${viewport.height}`);
      await open.click();
      await page.getByRole('button', { name: /^All \d+ faults$/ }).click();
      for (const inner of ['.shell', '.top', '.fault-menu', '.time']) {
        const { scrollWidth, clientWidth } = await page
          .locator(inner)
          .evaluate(({ scrollWidth, clientWidth }) => ({ scrollWidth, clientWidth }));
        assert.ok(scrollWidth <= clientWidth && clientWidth <= viewport.width, `${inner} is ${scrollWidth} px wide at ${viewport.width}`);
      }
      await page.keyboard.press('Escape');
      await open.click();
    }
    visitor.assertClean();
  } finally {
    await demo.close();
  }
});

test('the page shows no stale state without a daemon, without a connection, or with an expired token', async () => {
  const demo = await startDemo({ speed: 10, size: 3, seed: 22, port: 0 });
  await using visitor = await Visitor.open(browser, demo.url);
  const { page } = visitor;
  const port = Number(new URL(demo.url).port);
  const healthy = page.locator('.headline', { hasText: 'Healthy' });
  try {
    await visitor.ready();
    await healthy.waitFor();
    // At this speed the outage lasts under a second, which a busy browser can miss.
    demo.world.speed = 0;
    assert.notEqual(demo.world.strike('kill-daemon'), null);
    await demo.world.pass(1_000);
    await page.getByText('No daemon is active').waitFor();
    assert.equal(await page.locator('[data-container]').count(), 3, 'the containers run on');
    demo.world.speed = 10;
    await healthy.waitFor();
    await visitor.openLanes();
    await page.locator('.lane .block').first().waitFor();
    assert.ok((await page.locator('.lane').last().locator('.block').count()) > 1, 'the history from before the restart is still shown');
    visitor.assertClean();
  } finally {
    await demo.close();
  }
  await page.getByText('The demo is not responding').waitFor();
  assert.equal(await healthy.count(), 0);
  // A new demo at the same address has another token.
  const other = await startDemo({ speed: 1, size: 3, seed: 22, port });
  try {
    await page.locator('.headline', { hasText: 'Access to this page has expired' }).waitFor();
  } finally {
    await other.close();
  }
});

test('at 1280 × 760 after a failover, recent events, arrow labels and the last transition are readable', async () => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 3, port: 0 });
  try {
    await demo.world.pass(20_000);
    demo.world.strike('kill-leader');
    await demo.world.pass(15_000);
    await using visitor = await Visitor.open(browser, demo.url, { viewport: { width: 1280, height: 760 } });
    await visitor.ready();
    const { page } = visitor;
    await page.getByText('Healthy', { exact: true }).waitFor();
    const bottomOf = async (selector: string): Promise<number> => {
      const { y, height } = (await page.locator(selector).boundingBox()) ?? assert.fail(selector);
      return y + height;
    };
    assert.ok((await bottomOf('.recent-events')) <= (await bottomOf('.view')), 'the panel ends above the timeline');
    assert.ok((await bottomOf('.recent-events li:nth-child(3)')) <= (await bottomOf('.recent-events')), 'three events are visible');

    await visitor.show('Statechart');
    const leader = `demo-0 ${handleOf(demo.world.simulation.leader ?? assert.fail('no leader'))}`;
    for (const name of ['cluster', 'failover', leader]) {
      await page.getByRole('searchbox', { name: 'Search actors' }).fill(name === 'failover' ? name : '');
      await page.getByRole('navigation', { name: 'Actors' }).getByRole('button', { name }).first().click();
      await page.getByRole('application', { name: `Statechart of ${name}` }).waitFor();
      const sizes = await page.evaluate<number[]>(
        `[...document.querySelectorAll('.sc-edge text')].map((text) => text.getAttribute('font-size') * text.getScreenCTM().a)`,
      );
      assert.ok(name === 'failover' || sizes.length > 10, `${name} has labels`);
      assert.ok(Math.min(...sizes) >= 9.99, `${name} has labels of ${Math.min(...sizes)} px`);
    }
    assert.match(await page.locator('.side-block', { hasText: 'Last transition' }).innerText(), /promoting → hostingJupyter/);

    // A lasting fault adds a row and a lane to the timeline.
    await visitor.show('Event log');
    await visitor.openLanes();
    await page.locator('.story-line').last().waitFor();
    demo.world.strike('lose-agent');
    await page.locator('.lane-name', { hasText: 'Faults' }).waitFor();
    await page.waitForFunction(
      `[...document.querySelectorAll('.story-line')].at(-1).getBoundingClientRect().bottom
        <= document.querySelector('.view').getBoundingClientRect().bottom + 1`,
    );
    visitor.assertClean();
  } finally {
    await demo.close();
  }
});
