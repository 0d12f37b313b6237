// @tags parallel
/** The demo's button "Copy as test", in a browser. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { startDemo } from '../../src/sim/demo/start.ts';
import { openBrowser, Visitor } from './visitor.ts';

test('the clicked faults are copied as a test that passes, or downloaded if the clipboard is refused', async (t) => {
  const browser = await openBrowser();
  t.after(() => browser.close());
  const demo = await startDemo({ speed: 10, size: 3, seed: 21, port: 0 });
  t.after(() => demo.close());
  await using visitor = await Visitor.open(browser, demo.url);
  await visitor.ready();
  const { page } = visitor;
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  for (const name of ['Kill leader', 'Kill daemon']) {
    await page.getByText('Healthy', { exact: true }).waitFor();
    await page.getByRole('button', { name }).click();
    await page.locator('.toast', { hasText: `SIGKILL to the ${name.slice(5)}` }).waitFor();
  }
  await page.getByText('Healthy', { exact: true }).waitFor();

  const button = page.getByRole('button', { name: 'Copy as test' });
  await button.click();
  await page.locator('.toast', { hasText: 'Copied. Save it as test/model/scenarios/demo-21.test.ts' }).waitFor();
  const source = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(source, /seed: 21,[^]*inject\('kill-leader'[^]*inject\('kill-daemon'[^]*'hostingJupyter',[^\]]* 'lost'/);

  await page.evaluate(() => void (navigator.clipboard.writeText = () => Promise.reject(new Error('refused'))));
  const [download] = await Promise.all([page.waitForEvent('download'), button.click()]);
  assert.equal(download.suggestedFilename(), 'demo-21.test.ts');
  assert.match(readFileSync(await download.path(), 'utf8'), /inject\('kill-daemon'/);
  visitor.assertClean();

  demo.world.speed = 0;
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module'], { cwd: import.meta.dirname, env: {}, input: source });
  assert.equal(status, 0, String(stdout));
});
