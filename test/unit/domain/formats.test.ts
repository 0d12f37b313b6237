import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formats, requireKnownFormat, withLogins, withStorage } from '../../../src/domain/formats.ts';

const refused = { code: 'REGENT_UNKNOWN_FORMAT' };

for (const [kind, marked] of [
  ['stateFolder', withStorage],
  ['store', withLogins],
  ['backup', withLogins],
] as const)
  test(`a ${kind} with a suffix still opens after its format is raised, and a newer one is refused`, () => {
    for (let version = 1; version <= formats[kind]; version += 1)
      assert.doesNotThrow(() => requireKnownFormat(kind, marked(version), 'it'));
    for (const version of [0, 1.5, formats[kind] + 1]) assert.throws(() => requireKnownFormat(kind, marked(version), 'it'), refused);
  });

test('an unknown suffix, and the suffix of another kind, are refused', () => {
  for (const version of ['2+other', '2+logins', '2+storage+other', '02+storage', '+storage', '2+', '2', null])
    assert.throws(() => requireKnownFormat('stateFolder', version, 'it'), refused, String(version));
  assert.throws(() => requireKnownFormat('store', '2+storage', 'it'), refused);
});
