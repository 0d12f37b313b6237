/** Jobs in JupyterLab. The real statechart and daemon feature run here, below a stand-in for the cluster statechart. */
import assert from 'node:assert/strict';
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
import type { Job } from '../../../../src/domain/jobs/job.ts';
import { jobsMachine } from '../../../../src/machines/jobs.machine.ts';
import { until } from '../../../support/deadline.ts';
import { slowTest } from '../../../support/extent.ts';
import { notebookOf } from '../../../support/job-notebooks.ts';
import { token, type Fleet } from '../kernels/fleet.ts';
import type { World } from './world.ts';

/** Returns the function that stops it. */
function startDaemon(t: TestContext, fleet: Fleet): () => void {
  const roster = { placement: 'leader', hosts: fleet.members.map(({ taskId, address }) => ({ taskId, address, accepts: true })) };
  const store = createJobStore(fleet.askJobs, { secret: (_, create) => create(), replaceSecret: async () => undefined });
  const actors = defineJobActors(store, { holdsLease: () => true }, (ms, signal) => delay(ms, undefined, { signal }));
  const actor = createActor(
    createMachine({
      context: { roster, exposed: { container: fleet.leader.taskId } },
      invoke: { id: 'jobs', src: jobsMachine.provide({ actors }) },
      on: { begin: { actions: sendTo('jobs', { type: 'roster.changed', roster }) } },
    }),
  );
  const stops: (() => unknown)[] = [() => actor.stop()];
  const ignore = (): void => undefined;
  const unused = { api: { handle: ignore }, log: { debug: ignore }, settings: {}, extendStatus: ignore, collectors: new Map() };
  const scheduler = new Scheduler(actor as unknown as ClusterActor);
  void jobs({ ...unused, actor, scheduler, shell: fleet, onStop: (hook: () => unknown) => stops.push(hook) } as unknown as DaemonContext);
  actor.start().send({ type: 'begin' });
  const stop = (): void => stops.forEach((each) => each());
  t.after(stop);
  return stop;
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

  slowTest('a notebook is scheduled in the page, runs while that is closed, and its result opens later', async (t) => {
    const { fleet, browser } = current();
    startDaemon(t, fleet);
    await save('sales.ipynb', 'region = ""', 'print("sales in", region)');
    const page = await openLab(t, browser, fleet, '/tree/sales.ipynb');
    await page.locator('.jp-Notebook .jp-Cell').first().click();
    await fromRunMenu(page, 'regent:schedule-notebook');
    await page.getByLabel('Parameters').fill('region=<b>北方</b>');
    for (const schedule of ['61 * * * *', '* * * * *']) {
      await page.getByLabel('Schedule (minute').fill(schedule);
      await page.getByRole('button', { name: 'Schedule', exact: true }).click();
      await page.getByText(schedule.startsWith('*') ? 'Every minute' : 'invalid schedule').waitFor();
    }
    await page.close();

    const show = async () => (await fleet.api<{ job: Job }>('POST', 'regent/jobs/show', { job: 'sales' })).job;
    await until('a run succeeds', async () => (await show()).runs[0]?.status === 'succeeded', 180_000, 1_000);
    assert.equal((await show()).owner, null, 'only logins name an owner');
    const later = await openLab(t, browser, fleet);
    await later.locator('.jp-Launcher').waitFor();
    await fromRunMenu(later, 'regent:jobs');
    await later.getByRole('button', { name: 'Pause sales' }).click();
    await later.getByRole('button', { name: 'Resume sales' }).waitFor();
    await later.getByRole('button', { name: 'Open Result of run 1' }).click();
    await later.locator('.jp-OutputArea-output').getByText('sales in <b>北方</b>').waitFor();
  });

  slowTest('a notebook that is renamed while the daemon is down keeps its job', async (t) => {
    const { fleet } = current();
    const stop = startDaemon(t, fleet);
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
