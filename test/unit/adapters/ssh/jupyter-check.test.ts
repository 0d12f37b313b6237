import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkJupyter } from '../../../../src/adapters/ssh/jupyter-check.ts';
import { node, scriptedPool, signal } from './scripted-pool.ts';

test('the check waits until Jupyter has loaded, and then runs a cell', async () => {
  const { pool, calls } = scriptedPool({ 'ask look': [null, 'warm'], 'jupyter-service status': ['run:'] });
  await checkJupyter(pool, node, signal);
  assert.deepEqual(calls, ['jupyter-service up', 'ask look', 'jupyter-service status', 'ask look', 'check-kernel']);
});

test('the check fails with the error of a Jupyter that exits, and stops when cancelled', async () => {
  const { pool } = scriptedPool({ 'ask look': [null], 'jupyter-service status': ['down:'], 'jupyter-log': ['ImportError: x\nbye'] });
  await assert.rejects(checkJupyter(pool, node, signal), { message: 'Jupyter does not start: ImportError: x' });
  await assert.rejects(checkJupyter(pool, node, AbortSignal.abort()), { name: 'AbortError' });
});
