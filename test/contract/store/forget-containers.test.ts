/** test/contract/forget.test.ts covers the containers' own keys. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { deleteContainerState } from '../../../src/adapters/store/delete-container-state.ts';
import { noEtcd } from '../servers.ts';
import { useStoreParts } from './parts.ts';

describe('forgetting containers', { skip: noEtcd }, () => {
  const parts = useStoreParts();

  test('the format, the secrets and a valid framework id stay, and the route is closed under the next epoch', async (t) => {
    for (const [frameworkId, keepsFramework, kept] of [
      ['"id"', true, '"id"'],
      ['"id"', false, undefined],
      ['{', true, undefined],
    ] as const) {
      const { endpoints, clusterName, keyFile, key, other, signed, valueOf } = parts(t);
      const route = signed({ epoch: 4, container: 'a', address: '10.0.0.1', port: 8888 });
      const stored = { [key.format]: '2', [`${key.secrets}s`]: 'sealed', [key.frameworkId]: frameworkId, [key.names]: '["a"]' };
      for (const [path, value] of Object.entries({ ...stored, [key.route]: route })) await other.put(path, value);
      await deleteContainerState(endpoints, clusterName, keyFile, keepsFramework);
      assert.deepEqual(await Promise.all(Object.keys(stored).map(valueOf)), ['2', 'sealed', kept, undefined]);
      assert.equal(await valueOf(key.route), signed({ epoch: 5, container: null }));
    }
  });

  test('a store of a newer format is left unchanged', async (t) => {
    const { endpoints, clusterName, keyFile, key, other, valueOf } = parts(t);
    await Promise.all([other.put(key.format, '99'), other.put(key.names, '["a"]')]);
    await assert.rejects(deleteContainerState(endpoints, clusterName, keyFile, false), { code: 'REGENT_UNKNOWN_FORMAT' });
    assert.equal(await valueOf(key.names), '["a"]');
  });
});
