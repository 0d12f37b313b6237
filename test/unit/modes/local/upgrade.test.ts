import assert from 'node:assert/strict';
import { test } from 'node:test';
import { installationRoot } from '../../../../src/util/installation.ts';
import { chooseStrategy, etcdMinorOf, type Release } from '../../../../src/host/versions/compatibility.ts';
import { recordFor, type UpgradeRecord } from '../../../../src/modes/local/upgrade/record.ts';

test('an unfinished upgrade is continued, or redirected so that it still rolls back to what ran before', () => {
  const running = { from: 'old', previousFiles: { run: 'now' } };
  const unfinished = (step: UpgradeRecord['step']) => ({ from: 'old', to: 'new', previousFiles: { run: 'old' }, step });
  assert.deepEqual(recordFor('new', unfinished('containers'), running), unfinished('containers'));
  for (const to of ['old', 'third']) {
    for (const step of ['services', 'containers', 'rollback'] as const)
      assert.deepEqual(recordFor(to, unfinished(step), running), { ...unfinished('services'), to });
    assert.deepEqual(recordFor(to, unfinished('commit'), running), { ...running, from: 'new', to, step: 'services' });
  }
});

test('newer stored formats need a restart, and older ones or unknown settings are refused', () => {
  const from: Release = { id: 'a', formats: { store: 2 }, etcdMinor: etcdMinorOf(installationRoot) };
  const choose = (to: Partial<Release>, unknown: string[] = []): string => chooseStrategy(from, { ...from, ...to }, unknown);
  assert.equal(choose({ formats: { store: 2, added: 1 } }), 'rolling');
  for (const to of [{ formats: { store: 3 } }, { etcdMinor: from.etcdMinor + 1 }]) assert.equal(choose(to), 'restart');
  for (const to of [{ formats: { store: 1 } }, { formats: {} }, { etcdMinor: 4 }])
    assert.throws(() => choose(to), { code: 'REGENT_DOWNGRADE' });
  assert.throws(() => choose({}, ['quota']), /does not support the setting quota/);
});
