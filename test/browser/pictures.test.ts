// @tags parallel
/**
 * The demo's leader is killed, and each view shows the failover at 1440 by 900. `REGENT_PICTURES=1 ./regent test browser` saves the
 * screenshots for the documentation.
 */
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { startDemo } from '../../src/sim/demo/start.ts';
import { handleOf, openBrowser, Visitor } from './visitor.ts';

const root = join(import.meta.dirname, '../..');
const images = join(root, 'docs/images');

async function save(page: Page, name: string): Promise<void> {
  if (process.env['REGENT_PICTURES'] === undefined) return;
  await page.mouse.move(0, 0);
  await page.screenshot({ path: join(images, `inspector-${name}.png`) });
  if (name === 'container-light') copyFileSync(join(images, `inspector-${name}.png`), join(root, 'packages/inspector/picture.png'));
}

/** Every name and label is inside the canvas, in letters of at least 10 px. */
async function assertReadable(page: Page): Promise<void> {
  const canvas = (await page.locator('.canvas').boundingBox()) ?? assert.fail();
  assert.ok(canvas.width * canvas.height > 0.55 * 1440 * 900, `the chart gets ${canvas.width} by ${canvas.height}`);
  const texts = await page.locator('.canvas text').evaluateAll((all) =>
    all.map((text) => {
      const { left, top, right, bottom, height } = text.getBoundingClientRect();
      return { text: text.textContent, left, top, right, bottom, height };
    }),
  );
  for (const { text, left, top, right, bottom, height } of texts) {
    const isInside = left >= canvas.x && top >= canvas.y && right <= canvas.x + canvas.width && bottom <= canvas.y + canvas.height;
    assert.ok(isInside && height >= 10, `${text}: ${height} px high at ${left}, ${top}`);
  }
}

test('a leader kill can be read from both statecharts, and a container has one label in all views', async () => {
  const demo = await startDemo({ speed: 0, size: 3, seed: 21, port: 0 });
  const browser = await openBrowser();
  try {
    await demo.world.pass(20_000);
    demo.world.strike('kill-leader');
    await demo.world.pass(15_000);
    await using visitor = await Visitor.open(browser, demo.url, { reducedMotion: 'reduce' });
    await visitor.ready();
    const { page } = visitor;
    const goTo = async (sentence: RegExp): Promise<void> => {
      await visitor.show('Event log');
      await page.locator('.story-line strong', { hasText: sentence }).last().getByTitle('Go to this moment').click();
    };
    const active = (): Promise<string[]> => page.locator('.sc-state.innermost > .sc-name').allTextContents();

    await goTo(/to replace/);
    await visitor.show('Cluster');
    const card = page.locator('.container', { has: page.locator('.standing', { hasText: 'hosting Jupyter' }) });
    const label = `demo-0 ${handleOf(await card.locator('.task dd').innerText())}`;
    assert.equal(await card.getByRole('heading').innerText(), 'demo-0');
    await save(page, 'cluster-light');
    await visitor.openLanes();
    for (const place of ['.lane-name', '.lane .block']) await page.locator(place, { hasText: label }).first().waitFor();
    await page.getByRole('button', { name: 'Lanes' }).click();

    await visitor.show('Statechart');
    await page.getByRole('navigation', { name: 'Actors' }).getByRole('button', { name: label }).click();
    await page.getByRole('application', { name: `Statechart of ${label}` }).waitFor();
    assert.deepEqual(await active(), ['hostingJupyter']);
    const names = await page.locator('.sc-name').allTextContents();
    for (const name of ['offered', 'launching', 'joiningEtcd', 'leader', 'lost', 'replacing']) assert.ok(names.includes(name), name);
    await assertReadable(page);
    await save(page, 'container-light');
    await page.getByLabel('Search in the statechart').fill('catchingUp');
    await page.locator('.sc-state.found[data-state$="catchingUp"]').waitFor();

    await goTo(/leads etcd in term/);
    await visitor.show('Statechart');
    await page.locator('[data-actor="cluster"]').click();
    await page.getByRole('application', { name: 'Statechart of cluster' }).waitFor();
    assert.equal(await page.locator('.sc-state.region.collapsed').count(), 0);
    assert.equal(await page.locator('.sc-state.innermost').count(), await page.locator('.sc-state.region').count());
    // The closed route may be stored just after the election.
    for (let step = 0; step < 200 && !(await active()).includes('closed'); step += 1) await page.keyboard.press('ArrowRight');
    assert.ok((await active()).includes('closed'), String(await active()));
    await assertReadable(page);
    await save(page, 'statechart-light');

    await page.getByRole('button', { name: 'Dark theme' }).click();
    await goTo(/to replace/);
    await save(page, 'story-dark');
    await visitor.show('Sequence');
    await page.locator('.sequence-head', { hasText: label }).waitFor();
    visitor.assertClean();
  } finally {
    await browser.close();
    await demo.close();
  }
});

test('the documentation shows every screenshot that is kept', () => {
  const shown = readFileSync(join(root, 'docs/guides/inspector.md'), 'utf8').match(/inspector-[\w-]+\.png/g) ?? [];
  assert.deepEqual(
    readdirSync(images)
      .filter((file) => file.startsWith('inspector-'))
      .toSorted(),
    shown.toSorted(),
  );
});
