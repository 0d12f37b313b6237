import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jupyterCommands, jupyterMode } from '../../../../src/adapters/ssh/jupyter.ts';
import { useVirtualTimers } from '../../../contract/virtual-timers.ts';
import { hangs, node, scriptedPool, signal } from './scripted-pool.ts';

/** @param statuses the HTTP statuses of successive login checks; later ones return 200 */
function jupyter(answers: Parameters<typeof scriptedPool>[0], ...statuses: (number | null)[]) {
  const { pool, credentials, calls } = scriptedPool({ 'ask end': ['ended'], ...answers });
  const checkLogin = (): Promise<number | null> => (
    calls.push('login'),
    Promise.resolve(statuses.length > 0 ? (statuses.shift() ?? null) : 200)
  );
  return { calls, ...jupyterCommands(pool, credentials, checkLogin) };
}

test('a Jupyter that is down is started once a second until it serves', async (t) => {
  let nowMs = 5_000;
  t.mock.method(performance, 'now', () => nowMs);
  const later = (): Promise<string> => ((nowMs += 1_000), Promise.resolve(''));
  const shell = jupyter({ 'ask serve': [null, '', later, 'serving'] });
  await shell.startJupyter(node, signal);
  assert.equal(shell.calls.join(', '), 'ask serve, jupyter-service up, ask serve, ask serve, jupyter-service up, ask serve, login');
  await assert.rejects(jupyter({ 'ask serve': [null] }).startJupyter(node, AbortSignal.abort()), { name: 'AbortError' });
});

test('a Jupyter that refuses the login is restarted, unless it is only slow', async () => {
  for (const [reply, status, repair, isStopped] of [
    ['serving', null, '', false],
    ['serving', null, 'modified', true],
    ['serving', 403, '', true],
    ['failed', null, '', true],
  ] as const) {
    const shell = jupyter({ 'ask serve': [reply], repair: [repair] }, status);
    await shell.startJupyter(node, signal);
    assert.equal(shell.calls.includes('ask end'), isStopped, `${reply} ${status} ${repair}`);
  }
});

test('the supervisor stops a Jupyter that does not confirm its exit', async () => {
  for (const reply of ['ended', null, () => Promise.reject(new Error('broken'))]) {
    const shell = jupyter({ 'ask end': [reply] });
    await shell.stopJupyter(node, signal);
    assert.equal(shell.calls.includes('stop-jupyter'), reply !== 'ended');
  }
});

test('a Jupyter that is still loading has no mode, but a failure or a cancellation is reported', async () => {
  const mode = (answer: typeof hangs, until = signal) => jupyterMode(scriptedPool({ 'ask look': [answer] }).pool, node, until);
  assert.equal(await mode(hangs), null);
  await assert.rejects(
    mode(() => Promise.reject(new Error('broken'))),
    /broken/,
  );
  await assert.rejects(mode(hangs, AbortSignal.timeout(1)), /cancelled/);
});

test('a probe distinguishes a Jupyter that answers from one that is down or unresponsive', async () => {
  for (const [status, mode, service, expected] of [
    [200, 'serving', 'run:', 'responsive'],
    [null, 'warm', 'run:', 'down'],
    [null, null, 'down: 3s', 'down'],
    [500, 'serving', 'run:', 'unresponsive'],
  ] as const)
    assert.equal(await jupyter({ 'ask look': [mode], 'jupyter-service status': [service] }, status).probeJupyter(node, signal), expected);
});

test('a failed start is explained by the storage first, and otherwise by the log', async () => {
  const explain = (answers: Parameters<typeof scriptedPool>[0]) => jupyter(answers).diagnoseJupyter(node, signal);
  for (const [stderr, reason] of [
    ['read-only\n', 'read-only'],
    ['', 'it does not answer in time'],
  ] as const)
    assert.deepEqual(await explain({ 'probe-storage timeout': [{ exitCode: 1, stderr }] }), { isStorage: true, reason });
  assert.deepEqual(await explain({ 'jupyter-log': [{ stdout: '{"exitCode":3}\nbye' }] }), {
    isStorage: false,
    reason: 'exited with status 3',
  });
  assert.deepEqual(await explain({ 'jupyter-log': [{ stdout: '\nbye' }] }), { isStorage: false, reason: 'bye' });
});

test('a Jupyter that is loading is polled every 25 ms', async (t) => {
  const pass = useVirtualTimers(t);
  const shell = jupyter({ 'ask serve': [null, null, 'serving'] });
  const started = shell.startJupyter(node, signal);
  for (const polls of [1, 2, 3]) {
    await pass(polls === 1 ? 0 : 25);
    assert.equal(shell.calls.filter((call) => call === 'ask serve').length, polls);
  }
  await started;
});
