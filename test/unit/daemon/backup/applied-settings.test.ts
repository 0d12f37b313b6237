import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedAtRunTime } from '../../../../src/domain/settings/origins.ts';
import { isChangedByApi } from '../../../../src/domain/settings/effects.ts';
import { settingSpecs } from '../../../../src/domain/settings.ts';

test('a backup has the applied value of every setting that `apply` changes for `run`', () => {
  const applied = { cpus: 2, memMib: 900, image: 'next', logLevel: 'debug', kernels: 'spread', egress: 'pypi,github' } as const;
  const saved = changedAtRunTime({ size: 5, applied });
  assert.partialDeepStrictEqual(saved, { nodes: 5, mem: 900, kernels: 'spread', egress: ['pypi', 'github'] });
  const changeable = settingSpecs.filter(isChangedByApi);
  assert.deepEqual(new Set(Object.keys(saved)), new Set(['nodes', ...changeable.map(({ key }) => key)]));
});
