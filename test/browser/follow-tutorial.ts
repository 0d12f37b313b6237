import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { until } from '../support/deadline.ts';
import { filmFailover } from './failover-animation.ts';
import { expectVerb, findLeader, openNotebook, runCell } from './tutorial-steps.ts';
import { Visitor } from './visitor.ts';

const tutorial = readFileSync(join(import.meta.dirname, '../../docs/guides/tutorial.md'), 'utf8');
export const commands: readonly string[] = tutorial.match(/(?<=^ {4})\.\/regent .+/gm) ?? [];
const [firstCell = '', secondCell = ''] = tutorial.match(/(?<=```python\n)[^`]+(?=\n```)/g) ?? [];

/**
 * Follows docs/guides/tutorial.md between its `up` and its `down`, and asserts what the page promises.
 * @param run runs one of the page's commands, and resolves to its output
 */
export async function followTutorial(
  browser: Browser,
  { name, jupyterUrl, inspectorUrl }: Readonly<Record<'name' | 'jupyterUrl' | 'inspectorUrl', string>>,
  run: (command: string) => Promise<string>,
): Promise<void> {
  const remaining = commands.slice(1, -1);
  const next = (verb: string): string => expectVerb(remaining.shift(), verb);
  await using lab = await browser.newPage({ viewport: { width: 1100, height: 560 } });
  await openNotebook(lab, jupyterUrl);
  const before = await runCell(lab, 0, firstCell);
  await lab.getByText('Variables saved').first().waitFor();
  // JupyterLab loads its code for notifications with the first one. On a busy server, the variables are back sooner.
  await lab.route('**/static/lab/*.js*', (route) => delay(8_000).then(() => route.continue()));

  // The daemon polls the kernels, so its status lags behind the page.
  const status = next('status');
  const leaderWithKernel = new RegExp(`^Cluster +${name}: healthy$[^]*^${name}-0 .* 1 *$`, 'm');
  await until('status shows a kernel on the leader', async () => leaderWithKernel.test(await run(status)), 60_000, 500);

  await using inspector = await Visitor.open(browser, inspectorUrl, { reducedMotion: 'reduce' });
  await findLeader(inspector, name);
  assert.match(await filmFailover(lab, inspector, () => run(next('chaos'))), /-0 \(s\d-i\d+\).*downtime \d+ ms.* failed requests/);
  inspector.assertClean();

  await lab.getByText('Its variables are back').first().waitFor();
  const after = await runCell(lab, 1, secondCell);
  assert.equal(after.number, before.number);
  assert.notEqual(after.container, before.container);
  assert.equal(await lab.locator('.jp-Dialog').count(), 0, 'the page shows no dialog');
  assert.match(await run(next('ssh')), new RegExp(`^${before.number}$`, 'm'));
  assert.deepEqual(remaining, [], 'every command of the page has run');
}
