// @tags parallel
/** The demo of seven containers in a window of 1280 × 720. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { openDemo } from './open-demo.ts';
import { openBrowser } from './visitor.ts';

const viewport = { width: 1280, height: 720 };
let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

/** The texts of the elements that are not entirely within `frame`. */
async function cutOff(page: Page, selector: string, frame: string): Promise<string[]> {
  const area = (await page.locator(frame).boundingBox()) ?? assert.fail(frame);
  return page.locator(selector).evaluateAll(
    (all, { x, y, width, height }) =>
      all.flatMap((each) => {
        const { left, top, right, bottom } = each.getBoundingClientRect();
        return left >= x && top >= y && right <= x + width && bottom <= y + height ? [] : [each.textContent];
      }),
    area,
  );
}

test('seven containers fit, also beside a lost one, and the fault menu closes', async () => {
  await using demo = await openDemo(browser, { viewport }, 7);
  const { page } = demo;
  assert.equal(await page.locator('.container').count(), 7);
  assert.deepEqual(await cutOff(page, '.container', '.cluster-main'), []);
  await demo.click('Kill leader');
  await demo.pass(8_000);
  assert.equal(await page.locator('.container').count(), 8);
  assert.deepEqual(await cutOff(page, '.container', '.cluster-main'), []);
  await page.getByRole('button', { name: /^All \d+ faults$/ }).click();
  await page.locator('.fault-menu').getByRole('button', { name: 'Close', exact: true }).click();
  await page.locator('.fault-menu').waitFor({ state: 'hidden' });
  demo.visitor.assertClean();
});

test('the failover chart opens whole and legible, numbers what it draws, and marks the event that fired', async () => {
  await using demo = await openDemo(browser, { viewport }, 7);
  const { page } = demo;
  await demo.click('Kill Jupyter');
  await demo.pass(3_000);
  await page.getByRole('button', { name: 'Gateway' }).click();
  await page.locator('.sc-edge .fired', { hasText: 'jupyter.died' }).waitFor();
  assert.deepEqual(await cutOff(page, '.sc-state', '.canvas'), []);
  const numbers = (await page.locator('.trail li b').allInnerTexts()).map(Number);
  assert.deepEqual((await page.locator('.sc-mark').allTextContents()).map(Number), numbers);
  await page.getByRole('button', { name: 'Fit' }).click();
  const labelPx = await page.evaluate<number>(
    `(text => text.getAttribute('font-size') * text.getScreenCTM().a)(document.querySelector('.sc-edge text'))`,
  );
  assert.ok(labelPx >= 10, `${labelPx} px`);
  demo.visitor.assertClean();
});

test("a Lost card and a playback's row open that container's chart, on the path that it took", async () => {
  await using demo = await openDemo(browser, { viewport }, 7);
  const { page, visitor } = demo;
  await demo.click('Kill leader');
  await demo.pass(8_000);
  const showsLoss = async (): Promise<void> => {
    await page.getByRole('application', { name: /^Statechart of demo-0 \(s\d-i1\)/ }).waitFor();
    await page.locator('.sc-state.passed[data-state="container.lost"]').waitFor();
    assert.deepEqual(await cutOff(page, '.sc-state:is([data-state="container.lost"], [data-state$="hostingJupyter"])', '.canvas'), []);
  };
  await page.locator('.container.lost').getByRole('button', { name: 'demo-0' }).click();
  await showsLoss();
  await visitor.show('Incidents');
  await page.getByRole('button', { name: 'Watch this failover' }).click();
  await page.locator('.watch-steps button').last().click();
  await page.getByRole('button', { name: 'Old leader', exact: true }).click();
  await showsLoss();
  visitor.assertClean();
});
