/** One page follows the Welcome notebook. `REGENT_PICTURES=1` saves the manual's screenshot. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { until } from '../../patience.ts';
import { token } from '../kernels/fleet.ts';
import { assignHostnames, type World } from './world.ts';

export function statusCases(current: () => World): void {
  let page: Page;
  let names: readonly string[];
  let drawn: { readonly number: string; readonly taskId: string };
  const item = (): Locator => page.locator('.regent-Status');
  const shows = (label: string): Promise<void> => item().getByText(label, { exact: true }).waitFor();
  const run = async (index: number, source?: string): Promise<void> => {
    const editor = page.locator('.jp-Notebook .jp-CodeCell .cm-content').nth(index);
    await editor.click();
    if (source !== undefined) await editor.fill(source);
    await page.keyboard.press('Control+Enter');
  };
  const printed = async (word: string): Promise<typeof drawn> => {
    const pattern = new RegExp(`${word} (\\d+) in (\\S+)`);
    const [, number = '', taskId = ''] = pattern.exec(await page.getByText(pattern).innerText()) ?? [];
    return { number, taskId };
  };
  const dismiss = async (text: string): Promise<void> => {
    const dialog = page.locator('.jp-Dialog', { hasText: text });
    await dialog.locator('.jp-mod-accept').click();
    await dialog.waitFor({ state: 'detached' });
  };
  const explains = async (text: string): Promise<void> => {
    await item().click();
    await dismiss(text);
  };

  test("the status bar shows the cluster's health, the kernel's container, and when its variables are saved", async () => {
    const { fleet, browser } = current();
    names = assignHostnames(fleet);
    await fleet.api('POST', 'sessions', { path: 'Welcome.ipynb', name: 'Welcome.ipynb', type: 'notebook' });
    page = await browser.newPage({ viewport: { width: 1280, height: 1200 } });
    page.setDefaultTimeout(120_000);
    await page.goto(`http://${fleet.host}/lab/tree/Welcome.ipynb?token=${token}`, { waitUntil: 'commit' });
    await page.getByText('Python 3 (ipykernel) | Idle').waitFor();
    await shows('Cluster healthy');
    await shows('Variables not saved');
    await explains('%load_ext regent');
    await run(0);
    drawn = await printed('Drew');
    await shows(`regent-${names.indexOf(drawn.taskId)}`);
    await shows('Variables saved');
    if (process.env['REGENT_PICTURES'] === undefined) return;
    await page.setViewportSize({ width: 1280, height: 560 });
    await page.screenshot({ path: join(import.meta.dirname, '../../../docs/images/status-bar.png') });
    await page.setViewportSize({ width: 1280, height: 1200 });
  });

  test('the status names a variable that cannot be saved, as text', async () => {
    await run(1, 'globals()["<b>rows</b>"] = (n for n in range(3))');
    await shows('Variables partly saved');
    await explains('<b>rows</b>: ');
    await run(1, 'del globals()["<b>rows</b>"]');
    await shows('Variables saved');
  });

  test("the status does not call the variables saved while only the kernel's container has lost the share", async (t) => {
    const { container } = current().fleet.named(drawn.taskId);
    container.inside('mv /shared /unmounted');
    t.after(() => container.inside('mv /unmounted /shared'));
    await shows('Variables unknown');
    await explains(`regent-${names.indexOf(drawn.taskId)}: cannot reach the shared storage`);
  });

  test("the status follows the death and replacement of the kernel's container, and the Welcome notebook keeps its number", async () => {
    const { fleet } = current();
    const victim = fleet.named(drawn.taskId);
    await victim.container.end();
    await shows('Cluster degraded');
    await explains(`regent-${names.indexOf(victim.taskId)}: unreachable`);
    fleet.drop(victim);
    fleet.sendRoster();
    await dismiss('Kernel Restarting');
    await explains('Missing containers: 1 of 3');
    await fleet.add();
    names = assignHostnames(fleet);
    await run(2);
    const { number, taskId } = await printed('Still');
    assert.equal(number, drawn.number);
    await shows('Cluster healthy');
    await shows(`regent-${names.indexOf(taskId)}`);
  });

  test('a tab without a kernel shows only the cluster, and an outage is not shown as healthy', async (t) => {
    t.after(() => page.close());
    await page.keyboard.press('Control+Shift+L');
    await item()
      .filter({ hasText: /^Cluster healthy$/ })
      .waitFor();
    await page.context().setOffline(true);
    await shows('Cluster unreachable');
  });

  test('the status needs a login, and reports a draining container and a failed share', async (t) => {
    const { fleet } = current();
    const status = async (): Promise<readonly unknown[]> => {
      const { health, storage, kernel } = await fleet.api<Record<string, unknown>>('GET', 'regent/status?kernel=../unknown');
      return [health, storage, kernel];
    };
    assert.equal((await fetch(`http://${fleet.host}/api/regent/status`)).status, 403);
    fleet.follower.accepts = false;
    fleet.sendRoster();
    await until('the cluster is changing', async () => (await status())[0] === 'changing');
    fleet.leader.container.inside('mv /shared /unmounted');
    t.after(() => fleet.leader.container.inside('mv /unmounted /shared'));
    assert.deepEqual(await status(), ['degraded', 'unavailable', null]);
  });
}
