// @tags parallel
/** A report and its result in Chromium without internet access. The real runner writes them, and a plain JupyterLab serves them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Page } from 'playwright-core';
import { buildExtension } from '../../src/host/image/extension.ts';
import { reportScriptsDirectory } from '../../src/host/image/image.ts';
import { command } from '../../src/util/process.ts';
import { freePort } from '../support/free-ports.ts';
import { provideWheels } from '../fixtures/wheels.ts';
import { newPage, openOfflineBrowser } from '../jupyter/features/users/pages.ts';
import { until } from '../support/deadline.ts';
import { provideTestEnvironment } from '../support/python/environment.ts';
import { richNotebook } from './reports/rich-notebook.ts';

const cleanup = new AsyncDisposableStack();
const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'regent-reports-'))).path;
const port = await freePort();
const base = `http://127.0.0.1:${port}/team/`;
const token = 'test-token';
const result = 'job-results/sales/2026-06-01T060000Z-1.ipynb';
let page: Page;

function write(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}

function writeFiles(): void {
  const times = (day: number): object =>
    Object.fromEntries(['lastDueMs', 'startedMs', 'endedMs'].map((field) => [field, Date.UTC(2026, 5, day, 6)]));
  const runs = [
    { number: 1, key: 'k', status: 'succeeded', reason: null, result, ...times(1) },
    { number: 2, status: 'failed', reason: 'cell 2: OperationalError: connection refused', result: null, ...times(2) },
  ];
  const job = { id: 'a', name: 'sales', notebook: 'sales.ipynb', timezone: 'UTC', isPaused: false, nextMs: null, runs };
  write('.jupyter/jobs/ledger/1', JSON.stringify({ format: 1, isFull: true, jobs: [job], removed: [], renames: [] }));
  write('.jupyter/jobs/runs/k.log', '');
  write('root/sales.ipynb', JSON.stringify(richNotebook));
  write('root/data/a b.txt', 'all figures');
  write('root/files/logo.svg', '<svg xmlns="http://www.w3.org/2000/svg" width="12" height="12"><circle cx="6" cy="6" r="6"/></svg>');
}

before(async () => {
  const python = await provideTestEnvironment();
  const prefix = join(folder, 'opt/jupyter');
  const wheels = globSync(join(await provideWheels('reports'), '*.whl'));
  await command(python, ['-m', 'uv', 'pip', 'install', '--offline', '--no-cache', '--no-deps', '--prefix', prefix, ...wheels], {
    timeoutMs: 300_000,
  });
  await buildExtension(folder);
  symlinkSync(reportScriptsDirectory, join(prefix, 'share/jupyter/report-scripts'));
  writeFiles();
  const paths = { PYTHONPATH: join(prefix, 'lib/python3.13/site-packages'), JUPYTER_PATH: join(prefix, 'share/jupyter') };
  const options = [
    ...`--port=${port} --ip=127.0.0.1 --no-browser --log-level=ERROR --ServerApp.base_url=/team/ --IdentityProvider.token=${token}`.split(
      ' ',
    ),
    ...'--LabApp.check_for_updates_class=jupyterlab.NeverCheckForUpdate --LabApp.extension_manager=readonly'.split(' '),
    // A gateway sets this attribute.
    '--IdentityProvider.cookie_options=samesite=Strict',
  ];
  // For root, no file is read-only.
  const server = spawn('unshare', ['--map-user=1000', python, join(import.meta.dirname, 'reports/serve.py'), folder, ...options], {
    env: { PATH: '/usr/bin:/bin', HOME: folder, ...paths },
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  cleanup.defer(async () => {
    if (server.kill()) await once(server, 'exit');
  });
  server.stdin.end(JSON.stringify({ key: 'k', job: 'sales', notebook: 'sales.ipynb', parameters: {}, result }));
  await until('Jupyter answers', () => fetch(`${base}api`).catch(() => null), 180_000, 200);
  page = await newPage(cleanup.use(await openOfflineBrowser()));
  await page.goto(`${base}reports?token=${token}`);
});
after(() => cleanup.disposeAsync());

async function openReport(): Promise<void> {
  await page.goto(`${base}reports/sales`);
  const drawn = ['.barlayer .point', '.bk-Figure canvas', '.widget-output .pielayer .slice', '.vega-embed .marks', '.mermaid svg .node'];
  const math = ['.jp-MarkdownOutput', '.jp-RenderedLatex', '.widget-label'].map((parent) => `${parent} mjx-container svg`);
  for (const selector of [...drawn, ...math]) await page.locator(selector).first().waitFor();
}

test('a report shows every kind of output without a further request, and hides the code', async () => {
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('request', (request) => {
    if (request.url().startsWith('http') && !request.isNavigationRequest()) problems.push(request.url());
  });
  await openReport();
  for (const text of [
    'a custom widget',
    '"total": 17',
    '</script> 1',
    '</script> 2',
    'cannot show this output',
    'A later run failed',
    'Mon 1 Jun 2026, 06:00 UTC',
  ])
    await page.getByText(text).filter({ visible: true }).waitFor();
  await page.frameLocator('iframe').getByText('a "large" frame').waitFor();
  assert.equal(await page.locator('.widget-readout').innerText(), '42');
  assert.equal(await page.locator('.jp-MarkdownOutput b').innerText(), 'bold');
  assert.deepEqual(await page.evaluate('[...document.images].map((image) => image.naturalWidth > 0)'), [true, false, true]);
  assert.equal(await page.evaluate('getComputedStyle(document.querySelector("td.row1")).backgroundColor'), 'rgb(255, 240, 170)');
  assert.deepEqual(problems, []);
  const code = page.getByText('highlight_max');
  assert.equal(await code.isVisible(), false);
  await page.getByLabel('Show code').check();
  assert.equal(await code.isVisible(), true);
  assert.deepEqual(await (await fetch(`${base}api/kernels?token=${token}`)).json(), []);
});

test('a report fits on paper and on a phone', async (t) => {
  t.after(() => page.setViewportSize({ width: 1280, height: 800 }));
  const pageWidth = (): Promise<number> => page.evaluate('document.documentElement.scrollWidth');
  await openReport();
  await page.pdf();
  await page.emulateMedia({ media: 'print' });
  await page.setViewportSize({ width: 682, height: 800 });
  assert.equal(await pageWidth(), 682);
  await page.emulateMedia({ media: null });
  await page.setViewportSize({ width: 390, height: 800 });
  await openReport();
  assert.equal(await pageWidth(), 390);
});

test("a report's scripts get neither the reader's token nor the reader's access", async () => {
  await page.goto(`${base}reports/sales?token=${token}`);
  assert.deepEqual(await page.evaluate('[origin, location.search, document.referrer]'), ['null', '', '']);
  await assert.rejects(page.evaluate('document.cookie'), /SecurityError/);
  await assert.rejects(page.evaluate(`fetch('${base}api/contents', { credentials: 'include' })`), /Failed to fetch/);
  // Even with the XSRF token, which a report cannot read, the request lacks the login.
  await page.context().addCookies([{ name: '_xsrf', value: 'abcd', url: base, sameSite: 'Strict' }]);
  const act = `fetch('${base}api/contents?_xsrf=abcd', { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(String).then(() =>
    new Promise((end) => Object.assign(new WebSocket('${base}api/events/subscribe'),
      { onopen: () => end(true), onerror: () => end(false) })))`;
  const effects = async (): Promise<unknown[]> => [await page.evaluate(act), existsSync(join(folder, 'root/untitled'))];
  assert.deepEqual(await effects(), [false, false]);
  await page.goto(`${base}no-such-page`);
  assert.deepEqual(await effects(), [true, true], 'the same script works outside the sandbox');
});

test('links from another site and from the report open for a reader who is logged in, and only then', async () => {
  const follow = async (reader: Page): Promise<void> => {
    await reader.goto(`data:text/html,<a href="${base}reports/sales">Report</a>`);
    await reader.getByRole('link').click();
  };
  assert.equal((await page.context().cookies()).find(({ name }) => name.startsWith('username'))?.sameSite, 'Strict');
  await follow(page);
  write('root/data/a b.txt', 'overwritten');
  const [tab] = await Promise.all([page.waitForEvent('popup'), page.locator('a[href*="?file"]', { hasText: 'figures' }).click()]);
  await tab.getByText('all figures').waitFor();
  await tab.close();
  await using stranger = await newPage(page.context().browser() ?? assert.fail());
  await follow(stranger);
  await stranger.waitForURL(/\/login\?next=/);
});

test('a result is trusted only after Trust Notebook, which leaves the file as it is', async () => {
  const stored = readFileSync(join(folder, 'root', result));
  const isTrusted = async (): Promise<boolean> =>
    !/"trusted": false/.test(await (await fetch(`${base}api/contents/${result}?token=${token}`)).text());
  const answer = async (button: string): Promise<void> => {
    await page.keyboard.press('Control+Shift+C');
    await page.locator('.lm-CommandPalette-input').fill('Trust Notebook');
    await page.locator('.lm-CommandPalette [data-command="notebook:trust"]').click();
    await page.locator('.jp-Dialog button', { hasText: button }).click();
  };
  // JupyterLab renders only the cells in view.
  await page.setViewportSize({ width: 1000, height: 3000 });
  await page.goto(`${base}reports/sales`);
  await page.getByRole('link', { name: 'Notebook', exact: true }).click();
  await page.getByText('Python 3 (ipykernel) | Idle').waitFor();
  await answer('Cancel');
  assert.equal(await isTrusted(), false);
  await answer('Trust');
  await until('the result is trusted', isTrusted);
  for (const selector of ['.jp-RenderedSVG img', '.jp-RenderedHTML:has(td.row1) style', '.widget-slider'])
    await page.locator(selector).first().waitFor({ state: 'attached' });
  assert.equal(await page.locator('.jp-Dialog').count(), 0);
  assert.deepEqual(readFileSync(join(folder, 'root', result)), stored);
});
