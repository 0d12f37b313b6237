import assert from 'node:assert/strict';
import { test } from 'node:test';
import { announceTerminals, type UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import type { Output } from '../../../src/util/output.ts';

function announced(strategy: UpgradePlan['strategy'], from: string | null, json = false): { notes: string; warnings: string } {
  let warnings = '';
  const output = { json, err: (text: string) => void (warnings += text) } as Output;
  const { notes } = announceTerminals({ name: 'lab', from, to: '0.10.0-b', strategy, steps: [], notes: [] }, output);
  return { notes: notes.join('\n'), warnings };
}

test('the plan of an upgrade from 0.8.0 says that terminals will stop, with every strategy', () => {
  for (const strategy of ['rolling', 'restart', 'manual'] as const)
    assert.match(announced(strategy, '0.8.0-a').notes, /^Terminals and SSH logins will stop .* does not wait for the programs/);
  assert.equal(announced('none', '0.8.0-a').notes, '');
});

test('a later release has the note only for a restart, which waits for the programs', () => {
  assert.equal(announced('rolling', '0.10.0-a').notes, '');
  assert.equal(announced('restart', '0.9.0-a').notes, 'Terminals and SSH logins will stop with the cluster.');
});

test('with --json, which prints the plan last, the note is a warning', () => {
  assert.deepEqual(
    [true, false].map((json) => /Terminals/.test(announced('restart', '0.8.0-a', json).warnings)),
    [true, false],
  );
});
