import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SaveLedger } from '../../servers/hosts/site/save-ledger.ts';

test('the ledger accepts the acknowledged save and later attempts, and reports lost, stale and torn content', () => {
  const ledger = new SaveLedger();
  const abandoned = ledger.begin('a');
  assert.equal(ledger.check('a', null), null);
  const overwritten = ledger.begin('a');
  ledger.acknowledge('a', overwritten);
  const current = ledger.begin('a');
  ledger.acknowledge('a', current);
  const pending = ledger.begin('a');

  for (const content of [current, pending]) assert.equal(ledger.check('a', content), null);
  for (const content of [null, '', abandoned, overwritten, ledger.begin('b'), pending.slice(0, 4096) + current.slice(4096)])
    assert.match(ledger.check('a', content) ?? '', /expected "save 0000000003"/);
});
