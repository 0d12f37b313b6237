/** Changes that reach a local cluster's daemon without the host's `apply`, as from curl or a remote client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyChange } from '../../../../src/api/routes/rollout.ts';
import { localApi } from '../../../../src/modes/local/access/api.ts';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { readSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { healthy, name, regent } from '../test-cluster.ts';

const saved = () => readSavedSettings(clusterPaths(name), null);

export function apiChangeTests(): void {
  test('a setting that is sent to the API is saved before the response, and an image that cannot be saved is refused', async () => {
    await healthy();
    const before = saved();
    await localApi(name).call(applyChange, { logLevel: 'debug', dryRun: true });
    await assert.rejects(localApi(name).call(applyChange, { image: 'other:1', logLevel: 'debug' }), /image.*archive/);
    assert.deepEqual(saved(), before);
    await localApi(name).call(applyChange, { logLevel: 'debug' });
    assert.deepEqual(saved().settings, { ...before.settings, 'log-level': 'debug' });
    await regent('apply', '--unset', 'log-level');
    assert.equal(saved().settings['log-level'], undefined);
  });
}

export function apiRestartTests(): void {
  test('the next `up` has the settings that were sent to the API', async () => {
    await healthy();
    const change = { cpus: 0.7, egress: 'none', kernels: 'spread', logLevel: 'warn' } as const;
    const { rolloutId } = await localApi(name).call(applyChange, change);
    await localApi(name).until(({ rollout }) => rollout?.id === rolloutId && rollout.phase === 'complete', { timeoutMs: 300_000 });
    await regent('down');
    await regent('up');
    assert.partialDeepStrictEqual((await healthy()).applied, change);
  });
}
