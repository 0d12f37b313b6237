// @tags linux
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { users } from '../../../src/cli/commands/users.ts';
import { logins } from '../../../src/daemon/features/logins.ts';
import { addUser } from '../../../src/domain/logins/changes.ts';
import { findAccount, noLogins, type Logins } from '../../../src/domain/logins/state.ts';
import { fakeDaemon, recordedOutput, type Handlers } from './fake-daemon.ts';

/** Changes the role of the editor bob, through the daemon's own handlers. */
async function setRole(t: TestContext, role: string, pauseJobsOf: (names: readonly string[]) => Promise<readonly string[]>) {
  let stored = addUser(noLogins, { name: 'bob', role: 'editor', invitation: null }, 'stamp');
  const handlers: Handlers = { '/v1/status': () => ({ name: 'lab', containers: [], decisions: [] }) };
  logins({
    api: { handle: ({ path }: { path: string }, handler: Handlers[string]) => (handlers[path] = handler) },
    accounts: { change: async (change: (all: Logins) => Logins) => (stored = change(stored)), unconfirmed: async () => [] },
    settings: { logins: true },
    scheduler: { pauseJobsOf },
    emit() {},
    extendStatus() {},
    onActive() {},
  } as unknown as Parameters<typeof logins>[0]);
  const output = recordedOutput();
  const exitCode = await users({ socket: await fakeDaemon(t, handlers) }, output, ['set-role', 'Bob', role]);
  assert.equal(findAccount(stored, 'bob')?.role, role);
  return { exitCode, text: output.printed.join('') };
}

test("a change to viewer pauses the user's jobs", async (t) => {
  assert.deepEqual(await setRole(t, 'viewer', async (names) => names.map((name) => `of ${name}`)), {
    exitCode: 0,
    text: 'bob now has the role viewer.\nPaused the job "of bob".\n',
  });
});

test('a change to editor pauses no job', async (t) => {
  assert.deepEqual(await setRole(t, 'editor', async () => ['weekly']), { exitCode: 0, text: 'bob now has the role editor.\n' });
});

test('a change to viewer takes effect but exits with 1 if the jobs are unavailable', async (t) => {
  const { exitCode, text } = await setRole(t, 'viewer', () => Promise.reject(new Error('no share')));
  assert.equal(exitCode, 1);
  assert.match(text, /cannot pause the user's jobs: no share/);
});
