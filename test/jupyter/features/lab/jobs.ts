/**
 * Jobs in JupyterLab. The real statechart and daemon feature run here, below a stand-in for the cluster statechart.
 * `REGENT_PICTURES=1` saves the manual's screenshots.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { createActor, createMachine, sendTo } from 'xstate';
import { defineJobActors } from '../../../../src/actors/job.actors.ts';
import { createJobStore } from '../../../../src/adapters/ssh/jobs.ts';
import type { ClusterActor } from '../../../../src/daemon/cluster-logic.ts';
import type { DaemonContext } from '../../../../src/daemon/context.ts';
import { jobs } from '../../../../src/daemon/features/jobs.ts';
import { Scheduler } from '../../../../src/daemon/jobs/scheduler.ts';
import { isActive, type Job, type JobDefinition } from '../../../../src/domain/jobs/job.ts';
import { jobsMachine } from '../../../../src/machines/jobs/jobs.machine.ts';
import { clickTwice } from '../../../browser/visitor.ts';
import { until } from '../../../support/deadline.ts';
import { savePicture } from '../../../support/pictures.ts';
import { notebookOf } from '../../../support/job-notebooks.ts';
import { slow } from '../../../support/tags.ts';
import { token, type Fleet } from '../kernels/fleet.ts';
import type { World } from './world.ts';

function startDaemon(t: TestContext, fleet: Fleet): { scheduler: Scheduler; stop: () => void } {
  const roster = { placement: 'leader', hosts: fleet.members.map(({ taskId, address }) => ({ taskId, address, accepts: true })) };
  const store = createJobStore(fleet.askJobs, { secret: (_, create) => create(), replaceSecret: async () => undefined });
  const actors = defineJobActors(store, { holdsLease: () => true }, (ms, signal) => delay(ms, undefined, { signal }));
  const actor = createActor(
    createMachine({
      context: { roster, route: { container: fleet.leader.taskId } },
      invoke: { id: 'jobs', src: jobsMachine.provide({ actors }) },
      on: { begin: { actions: sendTo('jobs', { type: 'roster.changed', roster }) } },
    }),
  );
  const stops: (() => unknown)[] = [() => actor.stop()];
  const ignore = (): void => undefined;
  const unused = {
    api: { handle: ignore },
    log: { debug: ignore },
    settings: {},
    status: () => ({}),
    extendStatus: ignore,
    collectors: new Map(),
  };
  const scheduler = new Scheduler(actor as unknown as ClusterActor);
  void jobs({ ...unused, actor, scheduler, shell: fleet, onStop: (hook: () => unknown) => stops.push(hook) } as unknown as DaemonContext);
  actor.start().send({ type: 'begin' });
  const stop = (): void => stops.forEach((each) => each());
  t.after(stop);
  return { scheduler, stop };
}

async function openLab(t: TestContext, browser: Browser, fleet: Fleet, path = ''): Promise<Page> {
  const page = await browser.newPage();
  t.after(() => page.close());
  page.setDefaultTimeout(180_000);
  await page.goto(`http://${fleet.host}/lab/workspaces/jobs${path}?reset&token=${token}`);
  return page;
}

async function fromRunMenu(page: Page, command: string): Promise<void> {
  await page.getByRole('menuitem', { name: 'Run', exact: true }).click();
  await page.locator(`.lm-Menu [data-command="${command}"]`).click();
}

export function jobCases(current: () => World): void {
  const save = (path: string, ...sources: string[]) =>
    current().fleet.api('PUT', `contents/${path}`, { type: 'notebook', content: notebookOf(...sources) });

  test('a double click starts one run, and the page explains a missing time, a moved result and a deletion', async (t) => {
    const { fleet, browser } = current();
    const { scheduler } = startDaemon(t, fleet);
    await save('stock.ipynb', 'shop = "all"', 'print(shop)');
    const mistyped = fleet.api('POST', 'regent/jobs/add', { notebook: 'stock.ipynb', parameters: { shpo: 'north' } });
    await assert.rejects(mistyped, /400 .*would have no effect/);
    await fleet.api('POST', 'regent/jobs/add', { notebook: 'stock.ipynb' });
    const page = await openLab(t, browser, fleet);
    page.setDefaultTimeout(60_000);
    await page.locator('.jp-Launcher').waitFor();
    await fromRunMenu(page, 'regent:jobs');
    await clickTwice(page.getByRole('button', { name: 'Run Now stock' }));
    await page.getByRole('table', { name: 'Runs' }).getByText('succeeded').waitFor();
    assert.equal((await scheduler.ledger()).jobs[0]?.runs.length, 1);
    const [report] = await Promise.all([page.waitForEvent('popup'), page.getByRole('link', { name: 'Report of run 1' }).click()]);
    await report.getByRole('heading', { name: 'stock' }).waitFor();

    const dialog = page.locator('.jp-Dialog');
    await clickTwice(page.getByRole('button', { name: 'Edit… stock' }));
    await dialog.getByLabel('Repeat').selectOption('Every day');
    await dialog.getByLabel('Time of day').clear();
    await dialog.getByRole('status').getByText('Enter the time of day.').waitFor();
    await dialog.getByRole('button', { name: 'Save', exact: true }).click();
    await dialog.getByRole('alert').getByText('Enter the time of day.').waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).last().click();

    await fleet.api('PATCH', 'contents/job-results/stock', { path: 'job-results/moved' });
    await page.getByRole('button', { name: 'Result run 1' }).click();
    await dialog.getByText(/job-results\/stock.* does not exist.*renamed or deleted/).waitFor();
    await page.keyboard.press('Escape');

    await page.locator('.jp-DirListing-item', { hasText: 'stock.ipynb' }).click();
    await page.keyboard.press('Delete');
    await dialog.getByText('The job "stock" will fail without its notebook.').waitFor();

    await fleet.api('POST', 'regent/jobs/remove', { job: 'stock' });
    await fleet.api('POST', 'regent/jobs/add', { notebook: 'stock.ipynb' });
    await report.reload();
    await report.getByText('This link belongs to an earlier job').waitFor();
    await fleet.api('POST', 'regent/jobs/remove', { job: 'stock' });
  });

  test('a notebook is scheduled in the page, runs while that is closed, and its result opens later', slow, async (t) => {
    const { fleet, browser } = current();
    startDaemon(t, fleet);
    await save('sales.ipynb', 'region = "all"\ndays = 4 * 7\nsend: bool | None = None', 'print("sales in", region, [840 // days, send])');
    const page = await openLab(t, browser, fleet, '/tree/sales.ipynb');
    await page.locator('.jp-Notebook .jp-Cell').first().click();
    await fromRunMenu(page, 'regent:schedule-notebook');
    await page.getByText('At 06:00, every day (UTC)').waitFor();
    await page.getByLabel('Repeat').selectOption('Monday to Friday');
    await page.getByLabel('Time of day').fill('07:30');
    await page.getByLabel('Time zone').fill('Europe/Berlin');
    await page.getByLabel('Parameter region').fill('north');
    await page.getByText('At 07:30, Monday through Friday (Europe/Berlin)').waitFor();
    assert.equal(await page.getByText(/^(Next|Then): \w{3} \d+ \w{3} \d{4}, 07:30 CES?T$/).count(), 3);
    await savePicture(page.locator('.jp-Dialog-content'), 'job-dialog');
    await page.getByLabel('Repeat').selectOption('Custom (cron)');
    for (const [schedule, words] of Object.entries({ '61 * * * *': 'invalid schedule', '* * * * *': 'Every minute' })) {
      await page.getByLabel('Cron expression').fill(schedule);
      await page.getByText(words).waitFor();
    }
    await page.getByLabel('Parameter region').fill('<b>北方</b>');
    await page.getByLabel('Parameter send').fill('maybe');
    await page.getByRole('button', { name: 'Schedule', exact: true }).click();
    await page.getByRole('alert').getByText('"send" must be true or false').waitFor();
    await page.getByLabel('Parameter send').fill('false');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'sales' }).waitFor();
    await page.close();

    const show = async () => (await fleet.api<{ job: Job }>('POST', 'regent/jobs/show', { job: 'sales' })).job;
    await until('a run succeeds', async () => (await show()).runs[0]?.status === 'succeeded', 180_000, 1_000);
    assert.equal((await show()).owner, null, 'only logins name an owner');
    const later = await openLab(t, browser, fleet);
    await later.locator('.jp-Launcher').waitFor();
    await fromRunMenu(later, 'regent:jobs');
    await later.getByRole('button', { name: 'Pause sales' }).click();
    await later.getByRole('button', { name: 'Resume sales' }).waitFor();
    await later.getByRole('button', { name: 'Edit… sales' }).click();
    await later.getByLabel('Repeat').selectOption('Every month');
    await later.getByLabel('Day of the month').selectOption('The last day');
    await later.getByLabel('Parameter region').clear();
    await fleet.api('POST', 'regent/jobs/edit', { job: 'sales', keep: 7, parameters: { days: '7' } });
    await later.getByRole('button', { name: 'Save', exact: true }).click();
    await later.getByRole('definition').getByText('on the last day of the month').waitFor();
    const { schedule, timezone, keep, parameters } = await show();
    assert.deepEqual([schedule, timezone, keep, parameters], ['0 6 L * *', 'Europe/Berlin', 7, { send: 'false', days: '7' }]);
    await later.getByRole('button', { name: 'Result run 1' }).click();
    await later.locator('.jp-OutputArea-output').getByText('sales in <b>北方</b> [30, False]').waitFor();
  });

  test('among 100 jobs, the status bar leads to the failing one and its log, and a job of 0.5.0 has its warnings', slow, async (t) => {
    const { fleet, browser } = current();
    // No job may become due during the test.
    const day = ((new Date().getUTCDate() + 13) % 28) + 1;
    const { scheduler } = startDaemon(t, fleet);
    await save('orders.ipynb', 'days = 4 * 7', 'print("<b>Orders</b> per day:")\nprint(840 // days)');
    const { job } = await fleet.api<{ job: Job }>('POST', 'regent/jobs/add', {
      notebook: 'orders.ipynb',
      schedule: `0 6 ${day} 1,4,7,10 *`,
    });
    const add = (definition: JobDefinition) => scheduler.submit({ kind: 'add', id: definition.name, definition });
    const { rulesVersion: _, ...released } = job;
    await add({
      ...released,
      name: 'weekly',
      schedule: `0 6 */1 ${((new Date().getUTCMonth() + 6) % 12) + 1} 1`,
      parameters: { days: '7' },
    });
    // These sort first, and fill the manual's screenshot.
    const named = ['churn', 'forecast', 'inventory', 'invoices', 'payroll', 'returns'];
    await Promise.all(named.map((name, k) => add({ ...job, name, schedule: `${(k % 2) * 30} ${2 + 3 * k} ${day} * *` })));
    const { size } = await scheduler.ledger();
    await Promise.all(
      Array.from({ length: 100 - size }, (_each, k) => add({ ...job, name: `shop-${k + 1}`, schedule: `30 7 ${day} * *` })),
    );
    const run = async (...names: string[]): Promise<void> => {
      for (const name of names) await fleet.api('POST', 'regent/jobs/run', { job: name });
      await until('the runs end', async () => !(await scheduler.ledger()).jobs.some(({ runs }) => runs.some(isActive)), 240_000, 250);
    };
    await run('orders', 'orders', 'orders', ...named, 'inventory');
    await fleet.api('POST', 'regent/jobs/edit', { job: 'orders', parameters: { days: '0' } });
    await run('orders');

    const page = await openLab(t, browser, fleet);
    await page.locator('.jp-Launcher').waitFor();
    await page.getByRole('tab', { name: 'File Browser' }).click();
    t.after(() => fleet.leader.container.inside('rm /run/regent/daemon-report.json'));
    await fleet.report({ isHealthy: true, isPaused: false, replicas: null, jobs: { failing: 1, names: ['orders'], isBlocked: false } });
    await page.getByText('1 job failing').click();
    await page.getByText('100 jobs, 1 failing').waitFor();
    const rows = page.getByRole('table', { name: 'Jobs' }).locator('tbody tr');
    assert.match(await rows.first().innerText(), /^orders.*failed\s+\d+ /s);
    assert.equal(await rows.first().getByRole('img').getAttribute('aria-label'), 'succeeded, succeeded, succeeded, failed');
    await page.getByRole('tab', { name: 'Jobs' }).locator('[data-icon="regent:jobs"]').waitFor();
    await page.setViewportSize({ width: 1280, height: 556 });
    await savePicture(page, 'jobs');
    await rows.first().getByTitle('Run 4: failed').click();
    await page.getByText(/<b>Orders<\/b> per day:.*ZeroDivisionError/s).waitFor();
    await page.getByRole('button', { name: 'Close', exact: true }).click();

    await page.getByLabel('Filter jobs').fill('WEEK');
    await rows.click();
    await page.getByText('the parameter "days" is text by the rules of 0.5.0').waitFor();
  });

  test('a notebook that is renamed while the daemon is down keeps its job', slow, async (t) => {
    const { fleet } = current();
    const { stop } = startDaemon(t, fleet);
    await save('before.ipynb', 'pass');
    await fleet.api('POST', 'regent/jobs/add', { notebook: 'before.ipynb' });
    stop();
    await fleet.api('PATCH', 'contents/before.ipynb', { path: 'after.ipynb' });
    await assert.rejects(fleet.api('POST', 'regent/jobs/list', {}), /503 .*The daemon does not respond/);

    startDaemon(t, fleet);
    await fleet.api('POST', 'regent/jobs/run', { job: 'before' });
    const ended = async () => {
      const { job } = await fleet.api<{ job: Job }>('POST', 'regent/jobs/show', { job: 'before' });
      return job.runs[0]?.endedMs == null ? null : [job.notebook, job.runs[0].status];
    };
    assert.deepEqual(await until('the run ends', ended, 120_000, 500), ['after.ipynb', 'succeeded']);
    await assert.rejects(fleet.api('POST', 'regent/jobs/constructor', {}), /400 .*no such action/);
  });
}
