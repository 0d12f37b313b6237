// @tags linux
/** What the CLI and the page get from the daemon. The decisions are the real ones, and the test sets the time and ends the runs. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { jobRoutes } from '../../../src/api/routes/jobs.ts';
import { readInput } from '../../../src/daemon/api-request.ts';
import { createJobActions } from '../../../src/daemon/jobs/actions.ts';
import type { Scheduler } from '../../../src/daemon/jobs/scheduler.ts';
import { decide, type RunReport } from '../../../src/domain/jobs/decide.ts';
import { formatInstant } from '../../../src/domain/jobs/job.ts';
import { Ledger, parseJob } from '../../../src/domain/jobs/ledger.ts';
import type { JobRequest } from '../../../src/domain/jobs/requests.ts';
import { summarize } from '../../../src/domain/jobs/summary.ts';
import { tryCommand } from '../../../src/util/process.ts';
import { slow } from '../../support/tags.ts';

const minute = 60_000;
/** A Thursday. */
const startMs = Date.parse('2026-01-01T00:00Z');
const writer = { taskId: 'a', address: '10.0.0.1' };
const fixture = (path: string) => JSON.parse(readFileSync(join(import.meta.dirname, '../../fixtures', path), 'utf8'));

function start({ stored = [] as unknown[], notebookDir = undefined as string | undefined, checked = { parameters: [] } as object } = {}) {
  let ledger = new Ledger({ head: 0, renames: [] }, stored.map(parseJob));
  let nowMs = startMs;
  const deleted: (string | null)[] = [];
  const commands: unknown[] = [];

  function step(requests: JobRequest[], ends: Record<number, 'succeeded' | 'failed' | 'cancelled'> = {}): Ledger {
    const reports = ledger.runsThatAre('running').map(({ run }): [string, RunReport] => {
      const status = ends[run.number];
      const outcome = { reason: null, startedMs: run.startedMs ?? 0, endedMs: nowMs, hasResult: true };
      return [run.key ?? '', status === undefined ? { status: 'running' } : { status, ...outcome }];
    });
    const hosts = [{ ...writer, freeBytes: 2 ** 30 }];
    const decision = decide(ledger, { nowMs, writer, hosts, reports: new Map(reports), renames: [] }, requests);
    deleted.push(...decision.ledger.appendTo(ledger).expired.map(({ result }) => result));
    ledger = new Ledger(decision.ledger.state, JSON.parse(JSON.stringify(decision.ledger.jobs)).map(parseJob));
    if (decision.answers[0]?.error) throw decision.answers[0].error;
    return ledger;
  }
  const scheduler = { ledger: async () => ledger, submit: async (request: JobRequest) => step([request]) } as unknown as Scheduler;
  const ask = async (_: unknown, call: Record<string, unknown>) => commands.push(call['order']) && checked;
  const actions = createJobActions(scheduler, ask, () => [writer], { timezone: 'UTC', notebookDir, url: 'https://example.com/team/' });
  return {
    actions,
    deleted,
    commands,
    add: (input = {}) => actions.add({ notebook: 'job.ipynb', schedule: '* * * * *', timezone: 'UTC', ...input }),
    at: (atMinute: number, ends: Parameters<typeof step>[1] = {}) => {
      nowMs = startMs + atMinute * minute;
      step([], ends);
    },
    statuses: () => ledger.jobs[0]?.runs.map(({ status }) => status),
    latest: async () => [(await actions.list(undefined)).jobs[0]?.runs[0]?.status, summarize(ledger.jobs).failing],
  };
}

const daysOf = ({ nextTimesMs }: { nextTimesMs: readonly number[] }) => nextTimesMs.map((atMs) => formatInstant(atMs).slice(5, 10));

test('both day fields must match if one starts with a star, and otherwise the words say "or"', async () => {
  assert.deepEqual(daysOf(await start().add({ schedule: '0 6 */1 * 1' })), ['01-05', '01-12', '01-19']);
  assert.deepEqual(daysOf(await start().add({ schedule: '0 6 1 * */2' })), ['01-01', '02-01', '03-01']);
  assert.match((await start().add({ schedule: '0 6 1 * 1' })).job.description, /day 1 of the month or on Monday/);
});

test('the newest success outlasts any number of failures, until another run succeeds', async () => {
  const { add, at, statuses, deleted } = start();
  await add({ keep: 2 });
  for (const atMinute of [1, 2, 3, 4, 4.5]) at(atMinute, { 1: 'succeeded', 2: 'failed', 3: 'failed', 4: 'failed' });
  assert.deepEqual([statuses(), deleted], [['succeeded', 'failed', 'failed'], ['job-results/job/2026-01-01T000200Z-2.ipynb']]);
  for (const atMinute of [5, 5.5]) at(atMinute, { 5: 'succeeded' });
  assert.deepEqual(statuses(), ['failed', 'succeeded']);
});

test('a run that outlasts its next due time is listed as running, and then as failed', async () => {
  for (const overlap of ['skip', 'allow']) {
    const { add, at, latest } = start();
    await add({ overlap, keep: 1 });
    for (const atMinute of [1, 2, 2.25]) at(atMinute, { 2: 'succeeded' });
    assert.deepEqual(await latest(), ['running', 0]);
    at(2.5, { 1: 'failed' });
    assert.deepEqual(await latest(), ['failed', 1]);
    for (const atMinute of [3, 3.5]) at(atMinute, { 3: 'succeeded' });
    assert.deepEqual(await latest(), ['succeeded', 0]);
  }
});

test('a job that waits because the clock was set back has a warning, until the clock catches up', async (t) => {
  const yearMinutes = 365 * 24 * 60;
  const warningsAt = async ({ actions }: ReturnType<typeof start>, atMinute: number) => {
    t.mock.timers.setTime(startMs + atMinute * minute);
    const { warnings } = (await actions.show({ job: 'job' })).job;
    assert.deepEqual((await actions.list(undefined)).jobs[0]?.warnings, warnings);
    return warnings;
  };
  t.mock.timers.enable({ apis: ['Date'], now: startMs });

  const ranAhead = start();
  await ranAhead.add();
  assert.deepEqual(await warningsAt(ranAhead, 0.5), []);
  ranAhead.at(yearMinutes);
  assert.deepEqual(await warningsAt(ranAhead, yearMinutes), []);
  assert.match((await warningsAt(ranAhead, 5))?.join() ?? '', /does not run before 2027-01-01T00:01:00Z.*clock was set back/);
  assert.deepEqual(await warningsAt(ranAhead, yearMinutes + 0.5), []);
  await ranAhead.actions.pause({ job: 'job' });
  assert.deepEqual(await warningsAt(ranAhead, 5), []);

  const addedAhead = start();
  addedAhead.at(yearMinutes);
  await addedAhead.add({ schedule: '@daily' });
  assert.deepEqual(await warningsAt(addedAhead, yearMinutes + 60), []);
  assert.equal((await warningsAt(addedAhead, yearMinutes - 60))?.length, 1);
  await addedAhead.actions.remove({ job: 'job' });
  addedAhead.at(5);
  await addedAhead.add({ schedule: '@daily' });
  assert.deepEqual(await warningsAt(addedAhead, 5), []);
});

test('a due time that new rules of the zone have moved is not blamed on the clock', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: startMs });
  const { job } = await start().add({ schedule: '0 6 * * *' });
  const { actions } = start({ stored: [{ ...job, nextMs: startMs + 7 * 60 * minute }] });
  assert.deepEqual((await actions.show({ job: 'job' })).job.warnings, []);
});

test('a cancelled run does not end a failure', async () => {
  const { add, at, latest } = start();
  await add({ keep: 1 });
  for (const atMinute of [1, 2, 2.5]) at(atMinute, { 1: 'failed', 2: 'cancelled' });
  assert.deepEqual(await latest(), ['cancelled', 1]);
});

test("a notebook can be named by its path in the host's notebook folder", async (t) => {
  const base = mkdtempSync(join(tmpdir(), 'regent-jobs-'));
  t.after(() => rmSync(base, { recursive: true }));
  mkdirSync(join(base, 'real'));
  symlinkSync('real', join(base, 'link'));
  const add = (notebook: string) => start({ notebookDir: join(base, 'link') }).add({ notebook });
  for (const folder of [`${base}/link`, `${base}//real/.`, '/shared/notebooks'])
    assert.equal((await add(`${folder}/a/b.ipynb`)).job.notebook, 'a/b.ipynb');
  for (const path of ['real2/b.ipynb', 'real/../b.ipynb']) await assert.rejects(add(`${base}/${path}`), /invalid notebook/);
});

test('an edit changes only what it names, and keeps the runs', async () => {
  const { actions, add, at } = start();
  await add({ parameters: { a: '1', b: '2' }, retries: 2, owner: 'ada' });
  for (const atMinute of [1, 2]) at(atMinute, { 1: 'succeeded' });
  const { job: before } = await actions.pause({ job: 'job' });
  const { job, warnings } = await actions.edit({ job: 'job', name: '报告', schedule: '@daily', parameters: { b: null, c: '' } });
  assert.deepEqual(job, {
    ...before,
    name: '报告',
    schedule: '@daily',
    description: 'At 00:00, every day (UTC)',
    nextMs: startMs + 24 * 60 * minute,
    parameters: { a: '1', c: '' },
    reportUrl: 'https://example.com/team/reports/%E6%8A%A5%E5%91%8A',
  });
  assert.match(warnings.join(), /link/);
});

test('an edit says how many results it has deleted', async () => {
  const { actions, add, at, deleted } = start();
  await add();
  for (const atMinute of [1, 2, 3, 3.5]) at(atMinute, { 1: 'succeeded', 2: 'succeeded', 3: 'succeeded' });
  const { warnings } = await actions.edit({ job: 'job', keep: 1 });
  assert.deepEqual([warnings, deleted.length], [['older results deleted: 2'], 2]);
});

test('a refused edit changes nothing', async () => {
  const checked = { error: null as string | null };
  const { actions, add } = start({ checked });
  const { job } = await add();
  await add({ name: 'other' });
  const invalid = [{ name: 'other' }, { schedule: '0 0 30 2 *' }, { schedule: '' }, { timezone: 'X' }, { keep: 0 }, { notebook: '../a' }];
  for (const edit of invalid) await assert.rejects(actions.edit({ job: 'job', ...edit }), { code: 'REGENT_USAGE' });
  await assert.rejects(actions.edit({ job: 'job', parameters: { typo: null } }), /no parameter "typo"/);
  checked.error = 'the parameter "n" must be a number';
  await assert.rejects(actions.edit({ job: 'job', parameters: { n: 'x' } }), /must be a number/);
  assert.deepEqual((await actions.show({ job: 'job' })).job, job);
});

test('no edit makes a time due again, even after the clock was set back and the record has expired', async () => {
  const { actions, add, at, deleted } = start();
  await add({ keep: 1 });
  at(1);
  at(0.25, { 1: 'succeeded' });
  await actions.run({ job: 'job' });
  at(0.5, { 2: 'succeeded' });
  assert.equal(deleted.length, 1);
  await actions.edit({ job: 'job', schedule: null });
  assert.equal((await actions.edit({ job: 'job', schedule: '* * * * *' })).job.nextMs, startMs + 2 * minute);
});

test('an edit does not drop a time that is due while many other jobs are', async () => {
  const { actions, add, at } = start();
  for (let k = 0; k < 50; k += 1) await add({ name: `j${k}` });
  at(1);
  assert.equal((await actions.edit({ job: 'j49', schedule: '@daily' })).job.runs[0]?.dueMs, startMs + minute);
});

test('the jobs of 0.5.0 keep their times, history and results, before and after an edit', async () => {
  for (const stored of [...fixture('cluster-0.5.0/jobs.json'), ...fixture('jobs-0.5.0/ledger/1').jobs]) {
    const { actions, at, deleted } = start({ stored: [stored] });
    at((stored.nextMs - startMs) / minute - 1);
    const { job } = await actions.show({ job: stored.name });
    assert.partialDeepStrictEqual(job, stored);
    assert.deepEqual([job.rulesVersion, job.warnings], [undefined, []]);
    assert.partialDeepStrictEqual((await actions.edit({ job: stored.name, retries: 5 })).job, { ...stored, retries: 5, rulesVersion: 2 });
    assert.deepEqual(deleted, []);
  }
});

test('a job of 0.5.0 keeps its days, and has a warning about changed types until it is edited', async () => {
  const stored = { ...fixture('cluster-0.5.0/jobs.json')[0], schedule: '0 6 */1 * 1', nextMs: startMs + 360 * minute, runs: [] };
  const { actions, at, commands } = start({ stored: [stored], checked: { parameters: [], differences: ['"send" differs'] } });
  const named = { job: 'report' };
  at(360);
  await actions.pause(named);
  const { job } = await actions.resume(named);
  assert.deepEqual([formatInstant(job.nextMs ?? 0), job.description], ['2026-01-02T06:00:00Z', 'At 06:00, every day (UTC)']);
  assert.deepEqual([job.schedule, job.warnings], ['0 6 1-31/1 * 1', []]);
  assert.match((await actions.check(named)).warnings.join(), /"send" differs.*until the job is edited/);

  const edited = await actions.edit(named);
  assert.deepEqual([daysOf(edited), edited.warnings.length, edited.job.warnings], [['01-02', '01-03', '01-04'], 1, []]);
  assert.deepEqual((await actions.check(named)).warnings, []);
  assert.partialDeepStrictEqual(commands, [{ rulesVersion: undefined }, { rulesVersion: 2 }, { rulesVersion: 2 }]);
});

test('the command line shows the warnings of a stored job, and edits only what it is given', slow, async (t) => {
  const stored = { ...fixture('cluster-0.5.0/jobs.json')[0], overlap: 'allow', mailTo: ['a@example.org'], runs: [] };
  const { actions } = start({ stored: [stored], checked: { parameters: [], differences: ['"region" differs'] } });
  const socket = join(tmpdir(), `regent-jobs-${process.pid}.sock`);
  const server = createServer((request, response) => {
    const [action, route] = Object.entries(jobRoutes).find(([, { path }]) => path === request.url?.split('?')[0]) ?? [];
    if (route === undefined) response.end(JSON.stringify({ name: 'regent', containers: [], decisions: [] }));
    else void readInput(route, request).then(async (input) => response.end(JSON.stringify(await actions[action](input))));
  }).listen(socket);
  t.after(() => server.close());
  const main = join(import.meta.dirname, '../../../src/bin/regent.ts');
  const jobs = (...args: string[]) => tryCommand(process.execPath, [main, 'jobs', '--socket', socket, ...args]);

  const shown = await jobs('show', 'report');
  assert.match(shown.stderr + shown.stdout, /"region" differs.*Report +https:\/\/example.com\/team\/reports\/report\n/s);
  const edited = await jobs('edit', 'report', '--schedule', '30 7 * * 1-5', '--param', 'days=30');
  assert.match(edited.stdout, /^Saved the job "report". At 07:30, Monday through Friday \(UTC\).\nNext: 2026-01-01 07:30:00/);
  assert.equal(JSON.parse((await jobs('edit', 'report', '--keep', '3', '--json')).stdout).job.schedule, '30 7 * * 1-5');
  const { job } = JSON.parse((await jobs('edit', 'report', '--no-schedule', '--unset-param', 'region', '--json')).stdout);
  assert.deepEqual([job.nextMs, job.parameters, job.overlap, job.keep], [null, { days: '30' }, 'allow', 3]);

  await jobs('edit', 'report', '--failure-retries', '2', '--retry-delay', '90s');
  await jobs('run', 'report', '--param', 'days=1', '--due', '2025-12-24');
  assert.match((await jobs('show', 'report')).stdout, /retries 2, delay 90s.*Mail to +a@example.org.*2025-12-24 12:00.*ad hoc, days="1"/s);
  assert.deepEqual(JSON.parse((await jobs('edit', 'report', '--no-mail-to', '--json')).stdout).job.mailTo, []);
});

test('an error output fails the runs of a new job, and those of a job of 0.6.0 once it is edited', async () => {
  const stored = fixture('cluster-0.6.0/jobs.json');
  const { actions, add } = start({ stored });
  assert.equal((await add()).job.failsOnErrorOutput, true);
  assert.equal((await actions.pause({ job: stored[0].name })).job.failsOnErrorOutput, undefined);
  assert.equal((await actions.edit({ job: stored[0].name })).job.failsOnErrorOutput, true);
});

test("an ad hoc run takes a past date in the job's zone and other parameters, and changes nothing in a job of 0.6.0", async () => {
  const stored = fixture('cluster-0.6.0/jobs.json');
  assert.deepEqual(stored.map(parseJob), stored);
  const { actions } = start({ stored });
  for (const [job, due, expected] of [
    ['sales', '2025-07-01', '2025-07-01T04:00:00Z'],
    ['sales', '2025-01-01 00:30', '2024-12-31T23:30:00Z'],
    ['sales', '2025-01-01 06:00:00+08:00', '2024-12-31T22:00:00Z'],
    ['sales', '2025-01-01T06:00:00.000Z', '2025-01-01T06:00:00Z'],
    ['stock', '2025-07-01', '2025-07-01T12:00:00Z'],
  ] as const)
    assert.equal(formatInstant((await actions.run({ job, due })).run.dueMs), expected);
  for (const due of ['', 'yesterday', '2025-02-30', '1969-01-01', '2025-01-01T25:00', '2025-01-01T06:00+99', '2999-01-01'])
    await assert.rejects(actions.run({ job: 'sales', due }), { code: 'REGENT_USAGE' }, due);
  const { run } = await actions.run({ job: 'sales', parameters: { days: '3' } });
  assert.deepEqual([run.isAdHoc, run.parameters], [true, { region: 'north', days: '3' }]);
  assert.partialDeepStrictEqual((await actions.show({ job: 'sales' })).job, stored[0]);
});

test('invalid recipients and retries are refused, and so is any recipient without a list of domains', async () => {
  const { add } = start();
  for (const to of ['ana', 'Ana <a@example.org>', 'a%example.com@example.org', 'a@example.com@example.org', 'a@example.org\n'])
    await assert.rejects(add({ mailTo: [to] }), /invalid recipients/);
  await assert.rejects(add({ mailTo: ['a@example.org'] }), /mail.report-domains/);
  await assert.rejects(add({ retries: 5, failureRetries: 6 }), /at most 10 retries/);
  await assert.rejects(add({ retryDelayMs: -1 }), /invalid retry delay/);
});
