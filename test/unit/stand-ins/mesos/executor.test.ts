import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { followExecutor, signalCommand, type ExitStatus } from '../../../../src/stand-ins/mesos/agent/executor.ts';

function sandboxWith(t: TestContext, file: string, content: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'regent-executor-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, file), content);
  return folder;
}

/** The targets of `process.kill`, which is mocked: a target of 0 would signal the test's own process group. */
function signalledPids(t: TestContext, pidFile: string): readonly unknown[] {
  const kill = t.mock.method(process, 'kill', () => true);
  signalCommand(sandboxWith(t, 'pid', pidFile), 'SIGKILL');
  return kill.mock.calls.map((call) => call.arguments[0]);
}

test("a signal goes to the command's process group", (t) => {
  assert.deepEqual(signalledPids(t, '4711\n'), [-4711]);
});

// A power cut can leave a renamed file empty or filled with zeros.
for (const content of ['', '\n', '\0\0\0\0\0', '0\n', '1\n']) {
  test(`no signal is sent if the pid file contains ${JSON.stringify(content)}`, (t) => {
    assert.deepEqual(signalledPids(t, content), []);
  });
}

test('an empty exit file is an unknown outcome, not a success', async (t) => {
  const unusedPid = 2 ** 30;
  const outcome = await new Promise<ExitStatus>((resolve) => followExecutor(unusedPid, sandboxWith(t, 'exit', ''), resolve));
  assert.equal(outcome, null);
});
