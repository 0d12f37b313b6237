import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { logFiles, printLogsIn } from '../../../../src/modes/local/access/logs.ts';
import { waitUntil } from '../../../../src/util/wait.ts';

test("a service's log consists of the files that svlogd rotated, oldest first, and then the current file", () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-logs-'));
  try {
    const older = '@4000000067400000000000aa.s';
    const newer = '@4000000067400001000000aa.u';
    for (const name of ['current', newer, older, 'lock', 'config', 'state']) writeFileSync(join(folder, name), name);
    assert.deepEqual(
      logFiles(folder).map((file) => basename(file)),
      [older, newer, 'current'],
    );
    assert.deepEqual(logFiles(join(folder, 'none')), []);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

const entries = (...times: readonly number[]): string => times.map((time) => `{"level":30,"time":${time},"msg":"é"}\n`).join('');

/** `daemon-3` has never written a line. */
function daemonLogs(t: TestContext): string {
  const logDir = mkdtempSync(join(tmpdir(), 'regent-logs-'));
  t.after(() => rmSync(logDir, { recursive: true, force: true }));
  for (const name of ['daemon', 'daemon-2', 'daemon-3']) mkdirSync(join(logDir, name));
  writeFileSync(join(logDir, 'daemon', '@4000000067400000000000aa.s'), `${entries(1)}a crash\n`);
  writeFileSync(join(logDir, 'daemon', 'current'), entries(3, 5));
  writeFileSync(join(logDir, 'daemon-2', 'current'), entries(2, 4));
  return logDir;
}

test('the logs of the daemon and its standbys are merged by time, without headings', async (t) => {
  const logDir = daemonLogs(t);
  const read = async (lines?: number): Promise<string> => {
    let text = '';
    await printLogsIn(logDir, 'daemon', { follow: false, lines }, { out: (more) => void (text += more) });
    return text;
  };
  assert.deepEqual([await read(), await read(2), await read(0)], [`${entries(1)}a crash\n${entries(2, 3, 4, 5)}`, entries(4, 5), '']);
});

test('--follow continues the merged log with the lines of any daemon', async (t) => {
  const logDir = daemonLogs(t);
  let text = '';
  const following = printLogsIn(logDir, 'daemon', { follow: true, lines: 2 }, { out: (more) => void (text += more) });
  appendFileSync(join(logDir, 'daemon-2', 'current'), entries(6));
  await waitUntil(() => text.includes(entries(6)), 30_000);
  process.emit('SIGTERM', 'SIGTERM');
  await following;
  assert.equal(text, entries(4, 5, 6));
});
