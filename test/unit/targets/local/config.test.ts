import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listSettings } from '../../../../src/domain/settings/origins.ts';
import { localSettings } from '../../../../src/targets/local/access/settings.ts';
import type { LocalCluster } from '../../../../src/targets/local/description.ts';
import { emptySavedSettings } from '../../../../src/targets/local/settings/saved-settings.ts';

test('config shows a saved storage only if the cluster uses it, because 0.6.0 saved and ignored it', () => {
  const settings = { storage: '/srv' };
  for (const config of [settings, null]) {
    const storageOf = (cluster: object) =>
      listSettings(localSettings(cluster as LocalCluster, { ...emptySavedSettings, settings }, config), null).find(
        ({ key }) => key === 'storage',
      );
    assert.partialDeepStrictEqual(storageOf({}), { value: null, origin: 'default' });
    assert.partialDeepStrictEqual(storageOf({ storage: { given: '/srv' } }), { value: '/srv', origin: 'set' });
  }
});
