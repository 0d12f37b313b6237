import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthCommands } from '../../../../src/adapters/ssh/health.ts';
import { node, scriptedPool, signal } from './scripted-pool.ts';

test('the health check repairs files, and stops or loads a Jupyter that may not serve', async () => {
  for (const [mayServe, standby, mode, expected] of [
    [true, 'warm', 'serving', 'repair, check-services keep'],
    [false, 'warm', 'warm', 'repair, ask look, check-services keep'],
    [false, 'warm', null, 'repair, ask look, check-services up'],
    [false, 'warm', 'serving', 'repair, ask look, ask end, check-services up'],
    [false, 'cold', 'warm', 'repair, check-services down'],
  ] as const) {
    const { pool, credentials, calls } = scriptedPool({ 'ask look': [mode], 'ask end': ['ended'] });
    await healthCommands(pool, credentials, { standby }).checkHealth(node, { mayServe }, signal);
    assert.equal(calls.join(', '), expected);
  }
});

test('one storage probe in sixteen removes stale probe files', async () => {
  const { pool, credentials, calls } = scriptedPool();
  const health = healthCommands(pool, credentials, { standby: 'warm' });
  for (let probe = 0; probe < 17; probe += 1) await health.probeStorage(node, signal);
  assert.deepEqual(calls, ['probe-storage --sweep', ...Array.from({ length: 15 }, () => 'probe-storage'), 'probe-storage --sweep']);
});
