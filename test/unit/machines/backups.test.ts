/** When backups run, to the minute. The model and the simulator check the invariants. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { backupStatusOf, composeBackups } from '../../../src/composition.ts';
import type { Backup, BackupHistory, BackupJob, BackupPolicy } from '../../../src/domain/backup/backups.ts';
import { backupFinding } from '../../../src/domain/notifications/findings.ts';
import { Queues } from '../../../src/domain/queues.ts';
import type { BackupStore } from '../../../src/ports/backup-store.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

const minuteMs = 60_000;
const yearMs = 365 * 24 * 60 * minuteMs;
const atTwenty = { plainTime: '00:20', timeZone: 'UTC' };
const backupAt = (atMs: number): Backup => ({ id: `at-${atMs}`, cluster: 'lab', clusterId: 'one', atMs, bytes: 1 });
const fail = () => Promise.reject(new Error('disk full'));
const hang: BackupStore['save'] = (_job, _mustExist, _onProgress, signal) => once(signal, 'abort').then(fail);

/** An hourly schedule in virtual time. */
function hourly(policy: Partial<BackupPolicy> = {}) {
  const clock = new VirtualClock();
  const site = { aheadMs: 0, isHealthy: true, backups: [] as Backup[], history: null as BackupHistory | null };
  const events: { code: string; minute: number }[] = [];
  const now = () => ({ wallMs: clock.now() + site.aheadMs, uptimeMs: clock.now() });
  const port: BackupStore = {
    loadHistory: () => Promise.resolve(site.history),
    saveHistory: (saved) => Promise.resolve(void (site.history = saved)),
    list: () => Promise.resolve(site.backups.toReversed()),
    save: ({ repository }) => {
      if (repository === '/b') site.backups.push(backupAt(now().wallMs));
      return Promise.resolve({ ...backupAt(now().wallMs), warnings: [] });
    },
    expire: () => Promise.resolve([]),
  };
  const pause = (ms: number) => new Promise((resolve) => clock.setTimeout(() => resolve(null), ms));
  const advance = async (minutes: number): Promise<void> => {
    const endMs = clock.now() + minutes * minuteMs;
    clock.setTimeout(() => undefined, minutes * minuteMs);
    do await new Promise(setImmediate);
    while (clock.step(endMs));
  };
  let writes = new Queues();
  function startDaemon() {
    writes = new Queues();
    const machine = composeBackups(port, now, { holdsLease: () => true, isHealthy: () => site.isHealthy, pause, writes });
    const input = { repository: '/b', intervalMs: 60 * minuteMs, time: null, keep: 'all', ...policy };
    const actor = createActor(machine, { input, clock });
    actor.on('decision', ({ code }) => events.push({ code, minute: clock.now() / minuteMs }));
    actor.start();
    return {
      status: () => backupStatusOf(actor.getSnapshot().context, false),
      request: (kind: BackupJob['kind'], repository = '/b') => {
        actor.send({ type: 'backup.request', job: { id: kind, kind, repository } });
        return advance(0);
      },
      stop: () => {
        actor.send({ type: 'daemon.stopping' });
        return advance(0);
      },
      kill: () => actor.stop(),
    };
  }
  const minutesOf = (code: string) => events.filter((event) => event.code === code).map(({ minute }) => minute);
  return { site, port, startDaemon, advance, minutesOf, writes: { ended: () => writes.ended() } };
}

test("a daemon continues the schedule from the repository's latest backup", async () => {
  const { site, startDaemon, advance, minutesOf } = hourly();
  site.backups = [backupAt(50 * minuteMs)];
  await advance(70);
  startDaemon();
  await advance(120);
  assert.deepEqual(minutesOf('backup.completed'), [110, 170]);
});

test('a failed backup is retried, and the next daemon knows the last results', async () => {
  const { port, startDaemon, advance, minutesOf } = hourly();
  const save = port.save.bind(port);
  Object.assign(port, { list: fail, save: (...call: Parameters<typeof save>) => (call[0].kind === 'scheduled' ? fail() : save(...call)) });
  const daemon = startDaemon();
  await advance(7);
  await daemon.request('adHoc', '/elsewhere');
  await advance(5);
  assert.deepEqual(minutesOf('backup.failed'), [0, 5, 10]);
  assert.equal(daemon.status().lastSuccess, null);
  await daemon.request('manual');
  port.list = () => new Promise(() => undefined);
  const next = startDaemon();
  await advance(0);
  assert.deepEqual([next.status().lastSuccess?.atMs, next.status().lastFailure?.message], [12 * minuteMs, 'disk full']);
});

test('the schedule may create the repository only until it has held a backup, even if the history is slow to load', async (t) => {
  const { port, startDaemon, advance } = hourly();
  const save = t.mock.method(port, 'save');
  port.list = fail;
  for (const isLoadFailing of [false, true]) {
    if (isLoadFailing) t.mock.method(port, 'loadHistory', fail, { times: 1 });
    const daemon = startDaemon();
    await advance(1);
    await daemon.stop();
  }
  const mustExist = save.mock.calls.map((call) => call.arguments[1]);
  assert.deepEqual(mustExist, [false, true]);
});

test('a repository in which a daemon only found a backup, as after a restore, is not created again by the next', async (t) => {
  const { site, port, startDaemon, advance } = hourly();
  const save = t.mock.method(port, 'save', fail);
  site.backups = [backupAt(0)];
  const first = startDaemon();
  await advance(1);
  await first.stop();
  port.list = fail;
  const next = startDaemon();
  await advance(1);
  assert.deepEqual([save.mock.calls[0]?.arguments[1], next.status().lastSuccess], [true, backupAt(0)]);
});

test('the next daemon neither reports nor repeats a backup whose success could not be stored', async () => {
  const { port, startDaemon, advance, minutesOf } = hourly();
  const saveHistory = port.saveHistory.bind(port);
  port.saveHistory = (history) => (history.lastSuccess?.atMs === 60 * minuteMs ? fail() : saveHistory(history));
  const first = startDaemon();
  await advance(70);
  await first.stop();
  const next = startDaemon();
  await advance(1);
  assert.deepEqual(minutesOf('backup.completed'), [0, 60]);
  assert.equal(backupFinding({ backup: next.status() }).problem, undefined);
});

test('a degraded cluster is backed up after a short wait', async () => {
  const { site, startDaemon, advance, minutesOf } = hourly();
  site.isHealthy = false;
  startDaemon();
  await advance(10);
  assert.deepEqual(minutesOf('backup.completed'), [3]);
});

test('backups never overlap, and a planned stop cancels them without a failure', async () => {
  const { site, port, startDaemon, advance, minutesOf } = hourly();
  port.save = hang;
  const daemon = startDaemon();
  await advance(1);
  await daemon.request('manual');
  await advance(50);
  await daemon.stop();
  await advance(70);
  assert.deepEqual([minutesOf('backup.started'), minutesOf('backup.cancelled'), site.history?.lastFailure], [[0], [51], null]);
});

test('the next daemon reports a backup during which its predecessor died', async () => {
  const { port, startDaemon, advance } = hourly();
  port.save = hang;
  const first = startDaemon();
  await advance(1);
  assert.equal(first.status().lastFailure, null);
  first.kill();
  const next = startDaemon();
  await advance(1);
  assert.partialDeepStrictEqual(next.status().lastFailure, { code: 'REGENT_BACKUP_INCOMPLETE' });
});

test('a backup that never returns delays neither the next one nor the exit', async () => {
  const { port, startDaemon, advance, minutesOf, writes } = hourly();
  const save = port.save.bind(port);
  port.save = () => new Promise(() => undefined);
  const daemon = startDaemon();
  await advance(61);
  port.save = save;
  await daemon.request('adHoc', '/other');
  assert.deepEqual([minutesOf('backup.failed'), minutesOf('backup.completed')], [[60], [61]]);
  port.save = () => new Promise(() => undefined);
  await daemon.request('manual');
  await daemon.stop();
  let hasEnded = false;
  void writes.ended().then(() => (hasEnded = true));
  await advance(0.1);
  assert.ok(hasEnded);
});

test('a backup fails an hour after its last progress', async () => {
  const { port, startDaemon, advance, minutesOf } = hourly();
  let progress = (_bytes: number): void => undefined;
  port.save = (...call) => ((progress = call[2]), hang(...call));
  startDaemon();
  await advance(50);
  progress(1);
  await advance(70);
  assert.deepEqual(minutesOf('backup.failed'), [110]);
});

for (const repository of ['/b', null])
  test(`a failure with the caller's own credentials stays out of the status (configured: ${repository})`, async () => {
    const { port, startDaemon, minutesOf } = hourly({ repository, intervalMs: null });
    port.save = fail;
    const daemon = startDaemon();
    await daemon.request('adHoc');
    assert.deepEqual([minutesOf('backup.failed'), daemon.status().lastFailure], [[0], null]);
    await daemon.request('manual');
    assert.equal(daemon.status().lastFailure?.message, 'disk full');
  });

test('with a time of day, a daemon that takes over neither repeats nor skips a backup', async () => {
  const { site, startDaemon, advance, minutesOf } = hourly({ time: atTwenty });
  site.backups = [backupAt(0)];
  // No daemon is active from minute 75 to 90.
  for (const [activeMinutes, gapMinutes] of [
    [21, 0],
    [54, 15],
    [60, 0],
  ] as const) {
    const daemon = startDaemon();
    await advance(activeMinutes);
    await daemon.stop();
    await advance(gapMinutes);
  }
  assert.deepEqual(minutesOf('backup.completed'), [20, 90, 140]);
});

for (const [time, expected] of [
  [null, [0, 61, 121, 181]],
  [atTwenty, [0, 21, 80, 140]],
] as const)
  test(`setting the clock back delays a backup by a minute at most (time of day: ${time !== null})`, async () => {
    const { site, startDaemon, advance, minutesOf } = hourly({ time });
    site.aheadMs = yearMs;
    startDaemon();
    await advance(10);
    site.aheadMs = 0;
    await advance(175);
    assert.deepEqual(minutesOf('backup.completed'), expected);
  });

test('after the clock is set back, backups continue although no daemon lives for an interval', async () => {
  const { site, startDaemon, advance, minutesOf } = hourly();
  for (const aheadMs of [yearMs, 0, 0, 0, 0]) {
    site.aheadMs = aheadMs;
    const daemon = startDaemon();
    await advance(40);
    await daemon.stop();
  }
  assert.deepEqual(minutesOf('backup.completed'), [0, 40, 100, 160]);
});

test('a failed backup is retried soon after the clock is set back', async () => {
  const { site, port, startDaemon, advance, minutesOf } = hourly();
  port.save = fail;
  site.aheadMs = yearMs;
  startDaemon();
  await advance(2);
  site.aheadMs = 0;
  await advance(14);
  assert.deepEqual(minutesOf('backup.failed'), [0, 6, 11, 16]);
});
