/** One page follows the Welcome notebook. `REGENT_PICTURES=1` saves the manual's screenshot. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import type { DaemonReport } from '../../../../src/domain/jupyter/daemon-report.ts';
import { until } from '../../../support/deadline.ts';
import { savePicture, savesPictures } from '../../../support/pictures.ts';
import { token } from '../kernels/fleet.ts';
import { assignHostnames, type World } from './world.ts';

const healthy: DaemonReport = { isHealthy: true, isPaused: false, replicas: { online: 3, total: 3 } };

export function statusCases(current: () => World): void {
  let page: Page;
  let names: readonly string[];
  let drawn: { readonly number: string; readonly taskId: string };
  let heartbeat: NodeJS.Timeout | undefined;
  /** Repeats a report as the daemon does, or stops reporting. */
  const keepReporting = async (report: DaemonReport | null): Promise<void> => {
    clearInterval(heartbeat);
    const send = (): Promise<unknown> => (sent = sent.then(() => report && current().fleet.report(report)));
    if (report) heartbeat = setInterval(() => void send(), 5_000).unref();
    await send();
  };
  let sent: Promise<unknown> = Promise.resolve();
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
    await shows('Cluster unknown');
    await explains('Daemon: no report yet');
    await keepReporting(healthy);
    await shows('Cluster healthy');
    await run(0);
    drawn = await printed('Drew');
    await shows(`regent-${names.indexOf(drawn.taskId)}`);
    await shows('Variables saved');
    if (!savesPictures) return;
    await page.setViewportSize({ width: 1280, height: 560 });
    await savePicture(page, 'status-bar');
    await page.setViewportSize({ width: 1280, height: 1200 });
  });

  test('the status shows a dead replica and a dead daemon, and claims no health that the daemon has not reported', async (t) => {
    const { fleet } = current();
    t.after(() => keepReporting(healthy));
    const healthWith = async (change: Partial<DaemonReport>): Promise<string> => {
      await keepReporting({ ...healthy, ...change });
      return (await fleet.api<{ health: string }>('GET', 'regent/status')).health;
    };
    assert.equal(await healthWith({ replicas: null }), 'healthy');
    assert.equal(await healthWith({ replicas: 'unknown' }), 'unknown');
    assert.equal(await healthWith({ isHealthy: false }), 'degraded');
    assert.equal(await healthWith({ isPaused: true }), 'degraded');
    assert.equal(await healthWith({ replicas: { online: 2, total: 3 } }), 'degraded');
    await explains('Storage replicas: 2 of 3 online');
    await keepReporting(healthy);
    await keepReporting(null);
    fleet.leader.container.inside('touch -d "1 minute ago" /run/regent/daemon-report.json');
    await explains('Daemon: not responding');
    await shows('Cluster degraded');
    await explains('Storage replicas: unknown');
  });

  test('the status names a variable that cannot be saved, as text', async () => {
    await run(1, 'globals()["<b>rows</b>"] = (n for n in range(3))');
    await shows('Variables partly saved');
    await explains('<b>rows</b>: ');
    await run(1, 'del globals()["<b>rows</b>"]');
    await shows('Variables saved');
  });

  test('the status shows the size of the saved variables, and how to undo an opt-out', async () => {
    await run(1, 'large = bytes(3 << 20)');
    await page.waitForResponse(
      async (response) => response.url().includes('regent/status') && /"size": 31\d{5}/.test(await response.text()),
    );
    await explains('The saved variables take 3 MiB.');
    await run(1, '%unload_ext regent');
    await shows('Variables in memory');
    await explains('%load_ext regent');
    await run(1, '%load_ext regent');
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
    await page.locator('.jp-toast-message', { hasText: 'was lost' }).waitFor();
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
    t.after(() => keepReporting(null));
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
