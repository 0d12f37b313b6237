import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Operation } from '../../../../src/domain/etcd/linearizability.ts';
import { RegisterHistories } from '../../../../src/domain/etcd/register-histories.ts';

const write = (value: string, calledMs: number, returnedMs: number | null): Operation => ({ kind: 'write', value, calledMs, returnedMs });
const read = (value: string | null, calledMs: number): Operation => ({ kind: 'read', value, calledMs, returnedMs: calledMs + 1 });

function impossible(operations: readonly Operation[], held: string | null, later: readonly Operation[]): readonly number[] {
  const histories = new RegisterHistories();
  for (const operation of operations) histories.note(histories.current(), operation);
  histories.wentBack(10, () => held);
  for (const operation of later) histories.note(0, operation);
  return histories.impossible();
}

describe('registers that were rolled back', () => {
  test('lose only the writes after the restored value', () => {
    const written = [write('a', 0, 1), write('b', 2, 3)];
    assert.deepEqual(impossible(written, 'a', [read('a', 11)]), []);
    assert.deepEqual(impossible(written, 'b', [read('a', 11)]), [0]);
    assert.deepEqual(impossible(written, null, [read(null, 11)]), []);
  });

  test('are also checked for their history before the rollback', () => {
    assert.deepEqual(impossible([write('a', 0, 1), read(null, 2)], null, []), [0]);
  });

  test('may or may not hold a write that overlapped the rollback', () => {
    for (const value of ['a', 'b']) assert.deepEqual(impossible([write('a', 0, 1)], 'a', [write('b', 9, 12), read(value, 13)]), []);
    assert.deepEqual(impossible([write('a', 0, 1), read('b', 8)], 'a', [write('b', 7, 12), read('a', 13)]), [], 'it was seen, then lost');
  });
});

test('a register with many unacknowledged writes is replaced by a new one', () => {
  const histories = new RegisterHistories();
  for (let k = 0; k < 4; k += 1) histories.note(histories.current(), write(String(k), k, null));
  assert.equal(histories.current(), 1);
  assert.deepEqual(histories.size, { operations: 4, registers: 2 });
});
