import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createJobStore } from '../../../../src/adapters/ssh/jobs.ts';
import { decide, type Observation, type RunReport } from '../../../../src/domain/jobs/decide.ts';
import { isActive, jobDefaults, jobLimits, type JobDefinition } from '../../../../src/domain/jobs/job.ts';
import { Ledger, parseJob } from '../../../../src/domain/jobs/ledger.ts';
import type { JobCommand } from '../../../../src/domain/jobs/requests.ts';
import { summarize } from '../../../../src/domain/jobs/summary.ts';
import { jobFinding } from '../../../../src/domain/notifications/findings.ts';

const minute = 60_000;
const hosts = [1, 3, 2].map((gib, k) => ({ taskId: 'abc'.charAt(k), address: `10.0.0.${k}`, freeBytes: gib * 2 ** 30 }));
const writer = { taskId: 'a', address: '10.0.0.0' };
const succeeded = { status: 'succeeded', reason: null, startedMs: 1, endedMs: 2, hasResult: true } as const;
const failed = { ...succeeded, status: 'failed' } as const;
const everyMinute = { ...jobDefaults, notebook: 'a/b.ipynb', schedule: '* * * * *', timezone: 'UTC', parameters: {}, owner: null };

/** A ledger with the job `job`, which is first due at minute 1. Every step checks that its result could be read back. */
class Scene {
  ledger = new Ledger({ head: 0, renames: [] }, []);
  before = this.ledger;

  constructor(changes: Partial<JobDefinition> = {}) {
    this.step(0, { commands: [{ kind: 'add', definition: { ...everyMinute, name: 'job', ...changes } }], id: 'job' });
  }

  get job() {
    return this.ledger.jobs[0] ?? assert.fail();
  }

  /** Each record as `STATUS FIRST[-LAST]`, in minutes. */
  get records(): string[] {
    return this.job.runs.map(
      (run) => `${run.status} ${run.dueMs / minute}${run.lastDueMs > run.dueMs ? `-${run.lastDueMs / minute}` : ''}`,
    );
  }

  step(atMinute: number, given: Partial<Observation> & { report?: RunReport; commands?: JobCommand[]; id?: string } = {}) {
    const { report, commands = [], id = `r${this.ledger.state.head}`, ...seen } = given;
    const reports = new Map(report && this.ledger.runsThatAre('running').map(({ run }) => [run.key ?? '', report]));
    const requests = commands.map((command, k) => ({ ...command, id: k === 0 ? id : `${id}-${k}` }));
    const decision = decide(this.ledger, { nowMs: atMinute * minute, writer, hosts, reports, renames: [], ...seen }, requests);
    [this.before, this.ledger] = [this.ledger, decision.ledger];
    const { jobs } = this.ledger.appendTo(new Ledger(this.before.state, [])).commit;
    assert.deepEqual(jobs.map(parseJob), this.ledger.jobs);
    return { ...decision, codes: decision.events.map(({ code }) => code), hosts: decision.starts.map(({ node }) => node.taskId) };
  }
}

test('a due time starts once, in the container with the most free memory, also if the clock steps back', () => {
  const scene = new Scene();
  assert.equal(scene.step(0.5).ledger, scene.before);
  assert.deepEqual(scene.step(1).hosts, ['b']);
  for (const atMinute of [1.5, 0.2, 1]) assert.deepEqual(scene.step(atMinute, { report: succeeded }).hosts, []);
  assert.deepEqual(scene.records, ['succeeded 1']);
});

test('a run starts in the preferred container, unless that is full or gone', () => {
  assert.deepEqual(new Scene().step(1, { preferred: 'a' }).hosts, ['a']);
  assert.deepEqual(new Scene().step(1, { preferred: 'a', hosts: hosts.with(0, { ...writer, freeBytes: 0 }) }).hosts, ['b']);
  assert.deepEqual(new Scene().step(1, { preferred: 'gone' }).hosts, ['b']);
});

test('after an outage the latest time runs if it is within the deadline, and the others are missed', () => {
  const [within, beyond] = [new Scene(), new Scene({ deadlineMs: 10_000 })];
  assert.deepEqual(within.step(500.5).codes, ['job.missed']);
  assert.deepEqual(within.records, ['missed 1-499', 'running 500']);
  beyond.step(500.5);
  assert.deepEqual(beyond.records, ['missed 1-500']);
  assert.partialDeepStrictEqual(summarize(beyond.ledger.jobs), { failing: 1, lastProblem: { job: 'job' } });
});

test('a run that is still going makes the next ones skip, unless overlap is allowed', () => {
  const [skipping, allowing] = [new Scene(), new Scene({ overlap: 'allow' })];
  for (const scene of [skipping, allowing]) for (const atMinute of [1, 2, 3]) scene.step(atMinute, { report: { status: 'running' } });
  assert.deepEqual(skipping.records, ['running 1', 'skipped 2-3']);
  assert.deepEqual(allowing.records, ['running 1', 'running 2', 'running 3']);
});

test('a due time waits while the fate of the previous run is unknown', () => {
  const scene = new Scene();
  scene.step(1);
  assert.deepEqual(scene.step(2).hosts, []);
  assert.deepEqual(scene.step(2.25, { report: { status: 'lost' } }).codes, ['job.lost']);
  assert.deepEqual(scene.records, ['lost 1', 'running 2']);
});

test('only a lost run is retried, as often as the job allows; one that never started is placed again under a new key', () => {
  const scene = new Scene({ retries: 1 });
  const keys = [scene.step(1), scene.step(1.25, { report: { status: 'void' } })].map(({ starts }) => starts[0]?.key);
  assert.equal(new Set(keys).size, 2);
  assert.deepEqual([scene.records, scene.ledger.appendTo(scene.before).expired], [['running 1'], []]);
  for (const atMinute of [1.5, 1.75]) scene.step(atMinute, { report: { status: 'lost' } });
  scene.step(2);
  assert.deepEqual(scene.step(2.5, { report: { ...succeeded, status: 'failed', reason: 'cell 1: Error' } }).codes, ['job.failed']);
  assert.deepEqual(scene.records, ['lost 1', 'lost 1', 'failed 2']);
});

test('runs beyond the limit wait, and are missed if no container has room in time', () => {
  const scene = new Scene();
  const commands = ['x', 'y', 'z'].map((name): JobCommand => ({ kind: 'add', definition: { ...everyMinute, name } }));
  scene.step(0, { commands });
  assert.deepEqual(scene.step(1, { hosts: [{ ...writer, freeBytes: 1e6 }] }).hosts, []);
  assert.deepEqual(scene.step(2, { hosts: hosts.slice(0, 1) }).hosts, Array(jobLimits.runsPerContainer).fill('a'));
  assert.deepEqual([scene.records, scene.ledger.runsThatAre('queued').length], [['missed 1', 'running 2'], 2]);
});

test('many due jobs are spread over several decisions', () => {
  const scene = new Scene();
  scene.step(0, { commands: Array.from({ length: 24 }, (_, k) => ({ kind: 'add', definition: { ...everyMinute, name: `j${k}` } })) });
  const queued = [1, 2, 3].map(() => scene.step(1, { hosts: [] }).ledger.runsThatAre('queued').length);
  assert.deepEqual([queued, scene.ledger.nextMs], [[10, 20, 25], 2 * minute]);
});

test('a restored ledger pauses its jobs, and never makes up an uncertain time', () => {
  const scene = new Scene({ retries: 3 });
  scene.step(1);
  scene.ledger = new Ledger({ ...scene.ledger.state, restoredThroughMs: 9 * minute }, scene.ledger.jobs);
  assert.deepEqual(scene.step(5).codes, ['job.restored', 'job.unknown', 'job.unknown']);
  assert.ok(scene.ledger.appendTo(scene.before).clearsRestore);
  scene.step(11.5, { commands: [{ kind: 'resume', jobId: 'job' }] });
  scene.step(12);
  assert.deepEqual(scene.records, ['unknown 1', 'unknown 2-9', 'skipped 10-11', 'running 12']);
});

test('a rollback to a share without jobs is reported', () => {
  const scene = new Scene();
  scene.ledger = new Ledger({ head: 0, renames: [], restoredThroughMs: minute }, []);
  assert.deepEqual([scene.step(2).codes, scene.step(3).codes], [['job.restored'], []]);
});

test('the parameters of all jobs together are limited', () => {
  const scene = new Scene();
  const definition = { ...everyMinute, parameters: { text: 'x'.repeat(8_000) } };
  const commands = Array.from({ length: 200 }, (_, k) => ({ kind: 'add', definition: { ...definition, name: `j${k}` } }) as const);
  assert.match(scene.step(0, { commands }).answers.at(-1)?.error?.message ?? '', /parameters of all jobs/);
  assert.ok(scene.ledger.size > 100);
});

test('a repeated request has one effect, and a refused one has none', () => {
  const scene = new Scene({ schedule: null });
  const ask = (command: JobCommand, id = 'same') => scene.step(1, { commands: [command], id }).answers[0]?.error?.code;
  const answers = [
    ask({ kind: 'run', jobId: 'job' }),
    ask({ kind: 'run', jobId: 'job' }),
    ask({ kind: 'run', jobId: 'job' }, 'other'),
    ask({ kind: 'add', definition: scene.job }, 'job'),
    ask({ kind: 'add', definition: scene.job }),
    ask({ kind: 'remove', jobId: 'job' }),
    ask({ kind: 'cancel', jobId: 'job' }),
  ];
  assert.deepEqual(answers, [undefined, undefined, undefined, undefined, 'REGENT_USAGE', 'REGENT_NOT_NOW', undefined]);
  assert.deepEqual([scene.records, scene.job.runs[0]?.isCancelling], [['running 1', 'cancelled 1'], true]);
});

test('retention expires the oldest results, and removing a job spares them', () => {
  const scene = new Scene({ keep: 2 });
  for (const atMinute of [1, 2, 3, 3.5]) scene.step(atMinute, { report: succeeded });
  const expired = () => scene.ledger.appendTo(scene.before).expired.map(({ result }) => result);
  assert.deepEqual([scene.records, expired()], [['succeeded 2', 'succeeded 3'], ['job-results/job/1970-01-01T000100Z-1.ipynb']]);
  scene.step(3.75, { commands: [{ kind: 'remove', jobId: 'job' }] });
  assert.deepEqual([scene.ledger.size, expired()], [0, [null, null]]);
});

test('a job follows the rename of its notebook or folder, once', () => {
  const scene = new Scene();
  const renames = [
    ['a/b', 'no'],
    ['a/b.ipynb', 'a/c.ipynb'],
    ['a', 'a/a'],
  ].map(([from = '', to = ''], k) => ({ id: `${k}`, from, to }));
  for (const atMinute of [0.25, 0.5]) scene.step(atMinute, { renames });
  assert.equal(scene.job.notebook, 'a/a/c.ipynb');
});

const stored = JSON.parse(readFileSync(join(import.meta.dirname, '../../../fixtures/jobs-0.5.0/ledger/1'), 'utf8'));
const read = (changes: object): Promise<Ledger> => {
  const secrets = { secret: () => assert.fail(), replaceSecret: () => assert.fail() };
  const store = createJobStore(async () => ({ ...stored, head: 1, count: stored.jobs.length, ...changes }), secrets);
  return store.read(writer, AbortSignal.timeout(1_000));
};

test('the ledger of release 0.5.0 opens whole, and a newer format is refused', async () => {
  assert.deepEqual((await read({})).jobs, stored.jobs);
  await assert.rejects(read({ format: 2 }), { code: 'REGENT_UNKNOWN_FORMAT' });
});

test('a ledger that was edited into something invalid is refused', async () => {
  const [job] = stored.jobs;
  const edits = [
    { name: '../x' },
    { notebook: 'a/../../x' },
    { schedule: 'x' },
    { timezone: 'No/Where' },
    { nextMs: 1e300 },
    { runs: [null] },
    ...[{ result: '../home/.ssh/id' }, { key: '../x' }, { reason: '\u001b[2J' }].map((edit) => ({ runs: [{ ...job.runs[0], ...edit }] })),
  ];
  for (const edit of edits)
    await assert.rejects(read({ jobs: [{ ...job, ...edit }] }), { code: 'REGENT_JOBS_DAMAGED' }, JSON.stringify(edit));
  await assert.rejects(read({ count: 1e9 }), { code: 'REGENT_JOBS_DAMAGED' });
});

test("a due time that new rules of the job's zone have moved runs once", () => {
  for (const [timezone, atMinute] of [
    ['Etc/GMT-1', 540],
    ['Etc/GMT-2', 540],
    ['Etc/GMT+1', 600],
  ] as const) {
    const scene = new Scene({ schedule: '0 9 * * *', deadlineMs: 10_000 });
    scene.ledger = new Ledger(scene.ledger.state, [{ ...scene.job, timezone }]);
    for (const each of [480, 510, 540, 541, 600, 601]) scene.step(each, { report: succeeded });
    assert.deepEqual(scene.records, [`succeeded ${atMinute}`], timezone);
  }
});

test('a failed run is retried after its delay, losses count separately, and only the last failure is notified', () => {
  const scene = new Scene({ schedule: '1 * * * *', retries: 1, failureRetries: 2 });
  const steps = [[1], [2, failed], [6.9], [7], [8, { status: 'lost' }], [9, failed], [14]] as const;
  const starts = steps.map(([atMinute, report]) => {
    const { length } = scene.step(atMinute, report && { report }).starts;
    assert.deepEqual([jobFinding(scene.job), summarize([scene.job]).lastProblem], [{}, null]);
    return length;
  });
  assert.deepEqual(starts, [1, 0, 0, 1, 1, 0, 1]);
  scene.step(15, { report: failed });
  assert.deepEqual([scene.records, jobFinding(scene.job).problem?.run], [['failed 1', 'lost 1', 'failed 1', 'failed 1'], 4]);
});

test('a failure is notified once its retry is called off, and a run that fails while it is cancelled is not retried', () => {
  for (const kind of ['pause', 'cancel'] as const) {
    const scene = new Scene({ failureRetries: 1 });
    scene.step(1);
    scene.step(1.1, { report: failed });
    scene.step(1.2, { commands: [{ kind, jobId: 'job' }] });
    assert.equal(jobFinding(scene.job).problem?.run, 1);
  }
  const scene = new Scene({ failureRetries: 1 });
  scene.step(1);
  scene.step(1.1, { commands: [{ kind: 'cancel', jobId: 'job' }] });
  scene.step(1.2, { report: failed });
  assert.deepEqual(scene.records, ['failed 1']);
});

test('waiting retries do not pile up', () => {
  for (const [overlap, waiting] of [
    ['skip', 1],
    ['allow', 11],
  ] as const) {
    const scene = new Scene({ overlap, keep: 1, failureRetries: 1, retryDelayMs: 100 * minute });
    for (let k = 1; k < 40; k += 1) scene.step(k, { report: failed });
    assert.equal(scene.ledger.runsThatAre('queued').length, waiting);
  }
});

test("ad hoc runs use up no due time, and leave the job's report, health and recipients alone", () => {
  const scene = new Scene({ keep: 1, mailTo: ['a@example.org'] });
  const adHoc = { kind: 'run', jobId: 'job', definition: { dueMs: 0 } } as const;
  scene.step(0.5, { commands: [adHoc, adHoc, adHoc] });
  scene.step(1, { report: { status: 'running' } });
  scene.step(1.1, { report: succeeded });
  assert.deepEqual([scene.records, scene.job.runs[0]?.unsentTo], [['succeeded 0', 'queued 0', 'queued 0', 'running 1'], undefined]);
  scene.step(1.2, { report: succeeded, commands: [adHoc] });
  for (const report of [succeeded, succeeded, failed]) scene.step(1.3, { report });
  assert.deepEqual([scene.records, jobFinding(scene.job).problem], [['succeeded 1', 'failed 0'], undefined]);
});

test("a retry keeps an ad hoc run's parameters, and old records lose large ones", () => {
  const scene = new Scene({ failureRetries: 1, retryDelayMs: 0 });
  const parameters = { text: 'x'.repeat(8_000) };
  scene.step(0.1, { commands: [{ kind: 'run', jobId: 'job', definition: { parameters } }] });
  for (const report of [failed, succeeded]) scene.step(0.2, { report });
  assert.deepEqual(
    scene.job.runs.map((run) => [run.isAdHoc, run.parameters]),
    [
      [true, undefined],
      [true, parameters],
    ],
  );
});

test('unsent reports wait within a limit, and no longer after their recipient is removed or the jobs are restored', () => {
  for (const [keep, waiting] of [
    [1, 5],
    [100, 20],
  ] as const) {
    const scene = new Scene({ keep, mailTo: ['a@example.org', 'b@example.org'] });
    const unsent = () => scene.job.runs.flatMap(({ unsentTo = [] }) => unsentTo);
    const codes = Array.from({ length: 31 }, (_, k) => scene.step(k + 1, { report: succeeded }).codes).flat();
    assert.deepEqual(codes, Array(30 - waiting).fill('notify.dropped'));
    scene.step(31, { commands: [{ kind: 'edit', jobId: 'job', definition: { mailTo: ['b@example.org', 'c@example.org'] } }] });
    assert.deepEqual(unsent(), Array(waiting).fill('b@example.org'));
    scene.ledger = new Ledger({ ...scene.ledger.state, restoredThroughMs: 0 }, scene.ledger.jobs);
    scene.step(31);
    assert.deepEqual(unsent(), []);
  }
});

test('a retry that cannot start by the deadline is missed and notified, and displaces no due time', () => {
  const scene = new Scene({ schedule: '1 0 * * *', failureRetries: 1 });
  scene.step(1);
  scene.step(2, { report: failed });
  scene.step(1445);
  assert.deepEqual([scene.records, jobFinding(scene.job).problem?.code], [['failed 1', 'missed 1', 'running 1441'], 'job.missed']);
});

test("the wait for an ad hoc run does not count towards a due time's deadline, and neither result displaces the other", () => {
  const scene = new Scene({ schedule: '1 0 * * *', keep: 1 });
  scene.step(0.5, { commands: [{ kind: 'run', jobId: 'job', definition: { dueMs: 0 } }] });
  for (const atMinute of [1, 200]) scene.step(atMinute, { report: { status: 'running' } });
  for (const atMinute of [201, 202]) scene.step(atMinute, { report: { ...succeeded, endedMs: atMinute * minute } });
  assert.deepEqual(scene.records, ['succeeded 0', 'succeeded 1']);
});

test('a retry that fails after a manual run has succeeded makes the job failing', () => {
  const scene = new Scene({ schedule: '1 0 * * *', failureRetries: 1 });
  scene.step(1);
  scene.step(2, { report: failed, commands: [{ kind: 'run', jobId: 'job' }] });
  scene.step(7, { report: succeeded });
  scene.step(8, { report: { ...failed, startedMs: 7 * minute, endedMs: 8 * minute } });
  assert.deepEqual([jobFinding(scene.job).problem?.run, jobFinding(scene.job).recovery], [2, undefined]);
});

test('a retried loss is notified only if the job did not retry failures at that time', () => {
  for (const failureRetries of [0, 1]) {
    const scene = new Scene({ retries: 1, failureRetries });
    scene.step(1);
    scene.step(1.1, { report: { status: 'lost' } });
    scene.step(1.2, { report: succeeded, commands: [{ kind: 'edit', jobId: 'job', definition: { failureRetries: 1 - failureRetries } }] });
    assert.equal(jobFinding(scene.job).problem?.code, failureRetries === 0 ? 'job.lost' : undefined);
  }
});

test("refused recipients do not displace a run's own warnings, and the two stored fields of 0.8.0 are joined", () => {
  const mailTo = Array.from({ length: jobLimits.recipients }, (_, k) => `${k}@example.org`);
  const refusals = mailTo.map((to) => `the report was not mailed to ${to}: 550`);
  const own = ['a thread failed', 'a task failed', 'a command failed'];
  const scene = new Scene({ mailTo });
  scene.step(1);
  for (let number = 1; number <= 10; number += 1) {
    scene.step(number + 1, { report: { ...succeeded, warnings: own } });
    scene.step(number + 1, { commands: mailTo.map((to, k) => ({ kind: 'mailed', jobId: 'job', number, to, warning: refusals[k] })) });
  }
  const warnings = scene.job.runs.map((run) => run.warnings);
  assert.deepEqual([warnings[9], warnings[0]], [[...own, ...refusals], own]);
  const split = { ...scene.job.runs[9], warnings: own, moreWarnings: refusals };
  assert.deepEqual(parseJob({ ...scene.job, runs: [split] }).runs[0]?.warnings, warnings[9]);
});

const retrying = { schedule: null, retries: 2, failureRetries: 2, retryDelayMs: 0 };

for (const [how, revocation] of Object.entries({
  removed: { commands: [{ kind: 'revoke', users: ['ada'] }] },
  demoted: { demotedUsers: ['ada'] },
}))
  test(`no attempt starts in the name of a user who is ${how} during a manual run, whoever owns the job`, () => {
    for (const [owner, definition] of [['Ada'], ['ada', { dueMs: 0 }], ['bea'], [null]])
      for (const report of [failed, { status: 'lost' }, { status: 'void' }])
        for (const isSimultaneous of [false, true]) {
          const scene = new Scene({ ...retrying, owner });
          const run = { kind: 'run', jobId: 'job', definition, ...(owner?.toLowerCase() !== 'ada' && { requestedBy: 'ada' }) };
          scene.step(1, { commands: [run, run] });
          if (!isSimultaneous) assert.deepEqual([scene.step(2, revocation).hosts, scene.records.length], [[], 2]);
          assert.deepEqual(scene.step(3, { report, ...(isSimultaneous && revocation) }).hosts, []);
          assert.deepEqual([scene.job.runs.filter(isActive), scene.job.isPaused], [[], owner?.toLowerCase() === 'ada']);
        }
  });

test("a retry stays in its user's name, and other users' runs are still retried", () => {
  for (const [user, starts] of [
    ['ada', 0],
    ['bea', 1],
  ]) {
    const scene = new Scene(retrying);
    scene.step(1, { commands: [{ kind: 'run', jobId: 'job', requestedBy: 'ada' }] });
    scene.step(2, { report: failed });
    scene.step(3, { commands: [{ kind: 'revoke', users: [user] }] });
    assert.equal(scene.step(4, { report: failed }).hosts.length, starts);
  }
});

test("each demotion pauses the owner's job once, before its due run starts, so that another editor can resume it", () => {
  const scene = new Scene({ owner: 'Ada' });
  const demoted = { demotedUsers: ['ada'], report: succeeded };
  assert.partialDeepStrictEqual(scene.step(1, demoted), { codes: ['job.owner_demoted'] });
  assert.deepEqual(scene.records, ['skipped 1']);
  assert.equal(scene.step(1.5, demoted).ledger, scene.before);
  scene.step(1.5, { ...demoted, commands: [{ kind: 'resume', jobId: 'job' }] });
  assert.deepEqual(scene.step(2, demoted).hosts, ['b']);
  assert.deepEqual(scene.step(3, { report: succeeded, demotedUsers: null }).hosts, ['b'], 'the accounts are unavailable');
  assert.deepEqual(scene.step(4, demoted).hosts, ['b']);
  scene.step(5, { report: succeeded, demotedUsers: [] });
  assert.deepEqual([scene.step(6, demoted).hosts, scene.job.isPaused], [[], true]);
});

test('a request that arrives after its user was demoted starts no run', () => {
  const scene = new Scene(retrying);
  assert.deepEqual(scene.step(1, { demotedUsers: ['ada'], commands: [{ kind: 'run', jobId: 'job', requestedBy: 'ada' }] }).hosts, []);
  assert.partialDeepStrictEqual(scene.job.runs, [{ status: 'cancelled' }]);
});
