import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { BackupScheduler, type BackupHistory, type BackupJob, type SchedulerOptions } from '../../../../src/daemon/backup/scheduler.ts';

const minuteMs = 60_000;
const { signal } = new AbortController();
const backupAt = (atMs: number) => ({ id: 'a', cluster: 'lab', clusterId: 'one', atMs, bytes: 1, warnings: [] });
const succeed: BackupJob = () => Promise.resolve(backupAt(Date.now()));
const fail = () => Promise.reject(new Error('disk full'));

/** An hourly schedule in virtual time. */
function hourly(t: TestContext, changes: Partial<SchedulerOptions> = {}) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  let history: BackupHistory = { lastSuccess: null, lastFailure: null };
  const events: { code: string; minute: number }[] = [];
  const options: SchedulerOptions = {
    repository: '/b',
    intervalMs: 60 * minuteMs,
    time: null,
    scheduledJob: succeed,
    findLatest: () => Promise.resolve(null),
    loadHistory: () => Promise.resolve(history),
    saveHistory: (saved) => Promise.resolve(void (history = saved)),
    isHealthy: () => true,
    report: ({ code }) => events.push({ code, minute: Date.now() / minuteMs }),
    ...changes,
  };
  const advance = async (minutes: number): Promise<void> => {
    for (let minute = 0; minute <= minutes; minute++) {
      t.mock.timers.tick(minute === 0 ? 0 : minuteMs);
      await new Promise(setImmediate);
    }
  };
  const minutesOf = (code: string) => events.filter((event) => event.code === code).map(({ minute }) => minute);
  return { scheduler: new BackupScheduler(options), options, advance, minutesOf };
}

/** Sets the date a year ahead, and returns a function that corrects it. Timers follow the monotonic clock, and are not affected. */
function setClockAhead(t: TestContext) {
  const correctNow = Date.now.bind(Date);
  const wrongNow = t.mock.method(Date, 'now', () => correctNow() + 365 * 24 * 60 * minuteMs);
  return () => wrongNow.mock.restore();
}

test('a standby takes no backup, and continues the schedule once it is active', async (t) => {
  const { scheduler, advance, minutesOf } = hourly(t, { findLatest: () => Promise.resolve(backupAt(50 * minuteMs)) });
  await advance(70);
  await assert.rejects(scheduler.request('/b', succeed, signal), { code: 'REGENT_NOT_NOW' });
  await scheduler.start();
  await advance(120);
  assert.deepEqual(minutesOf('backup.completed'), [110, 170]);
});

test('a failed backup is retried, and the next daemon knows the last results', async (t) => {
  const { scheduler, options, advance, minutesOf } = hourly(t, { scheduledJob: fail, findLatest: fail });
  await scheduler.start();
  await advance(7);
  await scheduler.request('/elsewhere', succeed, signal);
  await advance(5);
  assert.deepEqual(minutesOf('backup.failed'), [0, 5, 10]);
  assert.equal(scheduler.status().lastSuccess, null);
  await scheduler.request('/b', succeed, signal);
  const next = new BackupScheduler(options);
  await next.start();
  assert.deepEqual([next.status().lastSuccess?.atMs, next.status().lastFailure?.message], [12 * minuteMs, 'disk full']);
});

test('the schedule may create the repository only until it has held a backup', async (t) => {
  const scheduledJob = t.mock.fn<SchedulerOptions['scheduledJob']>(succeed);
  const { scheduler, options, advance } = hourly(t, { scheduledJob, findLatest: fail });
  for (const daemon of [scheduler, new BackupScheduler(options)]) {
    await daemon.start();
    await advance(1);
    await daemon.stop();
  }
  const mustExist = scheduledJob.mock.calls.map((call) => call.arguments[1]);
  assert.deepEqual(mustExist, [false, true]);
});

test('a degraded cluster is backed up after a short wait', async (t) => {
  const { scheduler, advance, minutesOf } = hourly(t, { isHealthy: () => false });
  await scheduler.start();
  await advance(10);
  assert.deepEqual(minutesOf('backup.completed'), [3]);
});

test('backups never overlap, and stopping cancels the running and the waiting ones', async (t) => {
  const { scheduler, advance, minutesOf } = hourly(t, { scheduledJob: (stopping) => once(stopping, 'abort').then(fail) });
  await scheduler.start();
  await advance(1);
  const waiting = assert.rejects(scheduler.request('/b', succeed, signal), { code: 'REGENT_BACKUP_INCOMPLETE' });
  await advance(130);
  await Promise.all([scheduler.stop(), waiting]);
  await advance(70);
  assert.deepEqual([minutesOf('backup.started'), minutesOf('backup.cancelled'), scheduler.status().lastFailure], [[0], [131], null]);
});

for (const repository of ['/b', null])
  test(`a failure with the caller's own credentials stays out of the status (configured: ${repository})`, async (t) => {
    const { scheduler } = hourly(t, { repository, intervalMs: null });
    await scheduler.start();
    await assert.rejects(scheduler.request('/b', fail, signal, 'adHoc'), /disk full/);
    assert.equal(scheduler.status().lastFailure, null);
    await assert.rejects(scheduler.request('/b', fail, signal), /disk full/);
    assert.equal(scheduler.status().lastFailure?.message, 'disk full');
  });

test('with a time of day, a daemon that takes over neither repeats nor skips a backup', async (t) => {
  let latest = backupAt(0);
  const { options, advance, minutesOf } = hourly(t, {
    time: { plainTime: '00:20', timeZone: 'UTC' },
    scheduledJob: () => Promise.resolve((latest = backupAt(Date.now()))),
    findLatest: () => Promise.resolve(latest),
  });
  // No daemon is active from minute 75 to 90.
  for (const [activeMinutes, gapMinutes] of [
    [21, 0],
    [54, 15],
    [60, 0],
  ] as const) {
    const daemon = new BackupScheduler(options);
    await daemon.start();
    await advance(activeMinutes);
    await daemon.stop();
    await advance(gapMinutes);
  }
  assert.deepEqual(minutesOf('backup.completed'), [20, 90, 140]);
});

for (const [time, expected] of [
  [null, [120, 180]],
  [{ plainTime: '00:20', timeZone: 'UTC' }, [80, 140]],
] as const)
  test(`backups continue after the clock is set back (time of day: ${time !== null})`, async (t) => {
    const { scheduler, advance, minutesOf } = hourly(t, { time });
    const correctClock = setClockAhead(t);
    await scheduler.start();
    await advance(10);
    correctClock();
    await advance(175);
    assert.deepEqual(minutesOf('backup.completed').slice(1), expected);
  });

test('a failed backup is retried soon after the clock is set back', async (t) => {
  const { scheduler, advance, minutesOf } = hourly(t, { scheduledJob: fail });
  const correctClock = setClockAhead(t);
  await scheduler.start();
  await advance(2);
  correctClock();
  await advance(14);
  assert.deepEqual(minutesOf('backup.failed').slice(1), [10, 15]);
});
