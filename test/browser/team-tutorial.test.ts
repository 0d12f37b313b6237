// @tags ci
/**
 * Follows docs/guides/team-tutorial.md on a real cluster, in Chromium without internet access. It runs the page's `./regent` commands, but
 * uses a temporary PostgreSQL instead of the host's service. `REGENT_PICTURES=1` saves the screenshots.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { freePort } from '../support/free-ports.ts';
import { newPage, openOfflineBrowser } from '../jupyter/features/users/pages.ts';
import { clusterName } from '../support/cluster-name.ts';
import { startPostgres, type Postgres } from '../support/postgres.ts';
import { startReceivers, type Receivers } from '../support/receivers.ts';
import { capture, expectVerb, runAsReader, screenshot } from './tutorial-steps.ts';

const root = join(import.meta.dirname, '../..');
const tutorial = readFileSync(join(root, 'docs/guides/team-tutorial.md'), 'utf8');
const commands = [...(tutorial.match(/(?<=^ {4})\.\/regent .+/gm) ?? [])];
const name = clusterName('tt');
const databasePort = await freePort();
const listen = `127.0.0.1:${await freePort()}`;
const reportUrl = capture(/`(http:\S+\/reports\/sales)`/, tutorial).replace('127.0.0.1:8888', listen);

const next = (verb: string): string => expectVerb(commands.shift(), verb).replace(':5432', `:${databasePort}`);
const run = (command: string, input?: string): Promise<string> => runAsReader(name, command, input);

/** Follows a link from another site, as from a mail, and waits for the plots of matplotlib, Plotly and Bokeh. */
async function openReport(page: Page, url: string): Promise<void> {
  await page.goto(`data:text/html,<a href="${url}">Report</a>`);
  await page.getByRole('link').click();
  for (const selector of ['.jp-RenderedSVG img', '.barlayer .point', '.bk-Figure canvas']) await page.locator(selector).first().waitFor();
  await page.waitForFunction('document.images[0].naturalWidth > 0 && Bokeh.documents[0].is_idle');
  await page.getByText('840 orders').waitFor();
}

describe('the team tutorial', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  const cleanup = new AsyncDisposableStack();
  let browser: Browser;
  let receivers: Receivers;
  let database: Postgres;
  let viewer: Page;

  async function startDatabase(): Promise<void> {
    database = cleanup.use(await startPostgres({ port: databasePort }));
    await database.sql(readFileSync(join(root, capture(/psql < (\S+)/, tutorial)), 'utf8'));
  }

  async function acceptInvitation(): Promise<Page> {
    const page = await newPage(browser);
    await page.goto(capture(/^(http\S+)/m, await run(next('users'))));
    await page.getByLabel('Password').fill('a long enough password');
    await page.getByRole('button', { name: 'Set password' }).click();
    return page;
  }

  before(async () => {
    await startDatabase();
    receivers = cleanup.use(await startReceivers());
    cleanup.defer(async () => {
      await run('./regent down --purge --force');
    });
    await run(`${next('up').replace('/root/notify.yaml', receivers.file)} --listen ${listen}`);
    assert.match(await run(next('notify')), /^webhook .* sent\nmail .* sent$/m);
    await run(next('apply'));
    await run(next('secrets'), capture(/Type `(\S+)`/, tutorial));
    await run(next('cp'));
    browser = cleanup.use(await openOfflineBrowser());
  });
  after(() => cleanup.disposeAsync());

  test('an editor schedules a notebook that reads PostgreSQL, and opens its result without a kernel', async () => {
    await using editor = await acceptInvitation();
    await editor.locator('.jp-DirListing-item', { hasText: 'sales.ipynb' }).dblclick();
    await editor.getByText('Python 3 (ipykernel) | Idle').waitFor();
    await editor.getByRole('menuitem', { name: 'Run', exact: true }).click();
    await editor.locator('.lm-Menu').getByText('Schedule Notebook…').click();
    await editor.getByText('At 06:00, every day').waitFor();
    await editor.getByLabel('Parameter port').waitFor();
    await screenshot(editor, 'schedule');
    await editor.getByLabel('Parameter port').fill(String(databasePort));
    await editor.getByRole('button', { name: 'Schedule', exact: true }).click();
    await editor.locator('.jp-Dialog').waitFor({ state: 'detached' });
    assert.match(await run(next('jobs')), /^840 orders$.*"sales" run 1 succeeded/ms);

    await editor.goto(`${reportUrl}?open`);
    await editor.getByText('840 orders').waitFor();
    await editor.locator('.jp-Toolbar-kernelName:visible', { hasText: 'No Kernel' }).waitFor();
    assert.doesNotMatch(await (await editor.request.get(`http://${listen}/api/sessions`)).text(), /job-results/);
  });

  test('a viewer starts on the list, and sees all three plots after a killed leader', async () => {
    viewer = await acceptInvitation();
    await viewer.getByRole('link', { name: /^sales/ }).waitFor();
    await viewer.setViewportSize({ width: 1100, height: 1200 });
    await viewer.getByRole('link', { name: 'Account' }).click();
    await viewer.waitForURL('**/login/account');
    await viewer.goBack();
    await viewer.getByRole('link', { name: 'Open JupyterLab' }).click();
    await viewer
      .frameLocator('#regent-reports')
      .getByRole('link', { name: /^sales/ })
      .waitFor();
    await viewer.goto('about:blank');

    await run(next('chaos'));
    await openReport(viewer, reportUrl);
    await screenshot(viewer, 'report');
    await viewer.getByRole('link', { name: 'All reports' }).click();
    await viewer.getByRole('heading', { name: 'Reports' }).waitFor();
  });

  test('with the database stopped and the daemon killed, mail and webhook report the failure, and later the recovery', async () => {
    await database[Symbol.asyncDispose]();
    await run(next('jobs'));
    await run(next('chaos'));
    const { post, mail } = await receivers.received('job.failed', 'sales');
    for (const text of [post.text, mail.text ?? '']) assert.ok(text.includes('OperationalError') && text.includes(reportUrl), text);
    await viewer.setViewportSize({ width: 390, height: 780 });
    await openReport(viewer, reportUrl);
    await viewer.getByText('A later run failed').waitFor();
    await screenshot(viewer, 'report-phone');

    await startDatabase();
    await run(next('jobs'));
    await openReport(viewer, String((await receivers.received('job.recovered', 'sales')).event.url));
    assert.equal(await viewer.locator('.notice').count(), 0);
    await run(next('down'));
    assert.deepEqual(commands, [], 'every command of the page has run');
  });
});
