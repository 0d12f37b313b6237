import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planCluster } from '../../../../src/targets/local/settings/settings.ts';
import { trial } from './trial.ts';

test('a running cluster keeps its plan, and one of an older release without certificates is refused with a fix', () => {
  const around = { former: null, taken: [] };
  const standing = planCluster(trial, { standing: null, ...around });
  assert.deepEqual(planCluster(trial, { standing, ...around }), standing);
  const older = { ...standing, infraEtcd: ['http://10.50.0.1:2379'] };
  assert.throws(() => planCluster(trial, { standing: older, ...around }), {
    code: 'REGENT_OLDER_CONTAINERS',
    message: /^the cluster trial was started by an older release/,
    next: /\.\/regent upgrade/,
  });
});
