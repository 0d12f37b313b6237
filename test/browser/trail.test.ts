/** A leader kill in the Statechart and Sequence views of the demo. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startDemo } from '../../src/sim/demo/start.ts';
import { openBrowser, Visitor } from './visitor.ts';

test('a leader kill shows every state that was passed, live and in replay, and the failover reads from top to bottom', async (context) => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 21, port: 0 });
  context.after(() => demo.close());
  const browser = await openBrowser();
  context.after(() => browser.close());
  await demo.world.pass(80_000);
  const visitor = await Visitor.open(browser, demo.url);
  await visitor.ready();
  const { page } = visitor;
  const actors = page.getByRole('navigation', { name: 'Actors' });
  const trail = async (): Promise<string[]> => (await page.locator('.trail li').allInnerTexts()).slice(0, 3);
  const lost = page.locator('.sc-state.passed[data-state="container.lost"]');

  await visitor.show('Statechart');
  await actors.getByRole('button', { name: 'demo-0 (' }).click();
  await page.locator('.sc-state.innermost[data-state$="hostingJupyter"]').waitFor();
  demo.world.strike('kill-leader');
  await demo.world.pass(15_000);
  await page.locator('.sc-state.innermost[data-state$="follower"]').waitFor();
  await lost.waitFor();
  assert.deepEqual(await trail(), ['1 hostingJupyter', '2 lost', '3 replacing']);

  await visitor.show('Event log');
  await page.locator('.story-line strong', { hasText: 'to replace' }).last().getByTitle('Go to this moment').click();
  await visitor.show('Statechart');
  await page.locator('.sc-state.innermost[data-state$="offered"]').waitFor();
  await lost.waitFor();
  assert.deepEqual(await trail(), ['1 hostingJupyter', '2 lost', '3 replacing']);

  await page.getByRole('searchbox', { name: 'Search actors' }).fill('failover');
  await actors.getByRole('button', { name: 'failover' }).click();
  await page.getByRole('application', { name: 'Statechart of failover' }).waitFor();
  const tops: number[] = [];
  for (const name of ['serving', 'closingRoute', 'fencingOldJupyter', 'startingJupyter', 'openingRoute'])
    tops.push((await page.locator('.sc-name', { hasText: name }).boundingBox())?.y ?? assert.fail(name));
  assert.deepEqual(
    tops,
    tops.toSorted((a, b) => a - b),
  );
  assert.equal(await page.locator('.sc-edge:not(.initial):not(:has(text))').count(), 0);
  await page.getByRole('button', { name: /^\d+ side arrows folded/ }).click();
  await page.locator('.sc-name', { hasText: 'rereadingRoute' }).waitFor();

  await visitor.show('Sequence');
  await page.locator('.sequence-head').nth(10).waitFor();
  await page.waitForFunction(`(({ scrollWidth, clientWidth }) => scrollWidth <= clientWidth)(document.querySelector('.sequence'))`);
  visitor.assertClean();
});
