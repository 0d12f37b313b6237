import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { isLinearizable, type Operation, type Value } from '../../../../src/domain/etcd/linearizability.ts';
import { law } from '../../../support/laws.ts';

const write = (value: string, calledMs: number, returnedMs: number | null): Operation => ({ kind: 'write', value, calledMs, returnedMs });
const read = (value: Value, calledMs: number, returnedMs: number): Operation => ({ kind: 'read', value, calledMs, returnedMs });
const swap = (expected: Value, value: string, done: boolean | null, calledMs: number, returnedMs: number | null): Operation => ({
  kind: 'swap',
  expected,
  value,
  done,
  calledMs,
  returnedMs,
});

describe('a register history', () => {
  const good: Readonly<Record<string, readonly Operation[]>> = {
    'with nothing in it': [],
    'that was read before it was written': [read(null, 0, 1), write('a', 2, 3), read('a', 4, 5)],
    'whose concurrent write was seen by one reader first': [write('a', 0, 10), read('a', 1, 2), read('a', 3, 4)],
    'whose lost write took effect late': [write('a', 0, null), read(null, 1, 2), read('a', 50, 51)],
    'whose lost write never took effect': [write('a', 0, null), read(null, 50, 51)],
    'with one of two swaps refused': [swap(null, 'a', true, 0, 5), swap(null, 'b', false, 0, 5), read('a', 6, 7)],
    'whose lost swap took effect': [write('a', 0, 1), swap('a', 'b', null, 2, null), read('b', 3, 4)],
  };
  for (const [what, operations] of Object.entries(good)) test(`${what} is linearizable`, () => assert.ok(isLinearizable(operations)));

  const bad: Readonly<Record<string, readonly Operation[]>> = {
    'that lost an acknowledged write': [write('a', 0, 1), read(null, 2, 3)],
    'that went back to an older value': [write('a', 0, 1), write('b', 2, 3), read('b', 4, 5), read('a', 6, 7)],
    'in which a concurrent write was seen and then not': [write('a', 0, 10), read('a', 1, 2), read(null, 3, 4)],
    'in which two swaps of the same value were done': [swap(null, 'a', true, 0, 5), swap(null, 'b', true, 0, 5)],
    'that has a value which was never written': [read('a', 0, 1)],
    'in which a refused swap should have been done': [write('a', 0, 1), swap('a', 'b', false, 2, 3)],
  };
  for (const [what, operations] of Object.entries(bad)) test(`${what} is not linearizable`, () => assert.ok(!isLinearizable(operations)));

  /** Random short histories, whose responses may be right or wrong. */
  const history = fc.array(
    fc
      .record({
        kind: fc.constantFrom('read', 'write', 'swap'),
        calledMs: fc.nat(12),
        tookMs: fc.integer({ min: 1, max: 8 }),
        pick: fc.nat(7),
      })
      .map(({ kind, calledMs, tookMs, pick }): Operation => {
        const values = [null, 'a', 'b', 'c'];
        const [value, returnedMs] = [values[pick % 4] ?? null, calledMs + tookMs];
        if (kind === 'read') return read(value, calledMs, returnedMs);
        if (kind === 'write') return write(value ?? 'a', calledMs, pick > 6 ? null : returnedMs);
        return swap(value, 'bc'[pick % 2] ?? 'b', pick > 3, calledMs, returnedMs);
      }),
    { maxLength: 6 },
  );

  /** The reference implementation, which tries every order. */
  function isPossible(left: readonly Operation[], held: Value): boolean {
    if (left.every(({ returnedMs }) => returnedMs === null)) return true;
    return left.some((next) => {
      if (left.some(({ returnedMs }) => returnedMs !== null && returnedMs < next.calledMs)) return false;
      const isSwapped = next.kind === 'swap' && next.expected === held;
      if (next.kind === 'read' ? next.value !== held : next.kind === 'swap' && next.done !== null && next.done !== isSwapped) return false;
      const after = next.kind === 'write' || isSwapped ? next.value : held;
      return isPossible(
        left.filter((other) => other !== next),
        after,
      );
    });
  }

  law(
    'is linearizable exactly if some order of its operations explains all responses',
    fc.property(history, (operations) => assert.equal(isLinearizable(operations), isPossible(operations, null))),
  );

  test('of thousands of operations by four clients is linearizable, until one read is made stale', () => {
    const clients = [0, 0, 0, 0];
    const made = Array.from({ length: 3_000 }, (_, k) => {
      const client = (k * 7) % 4;
      const calledMs = (clients[client] ?? 0) + (k % 3) + 1;
      const returnedMs = calledMs + ((k * 13) % 11) + 2;
      clients[client] = returnedMs;
      return { k, calledMs, returnedMs, atMs: calledMs + 1 + ((k * 5) % 10) / 10 };
    }).toSorted((a, b) => a.atMs - b.atMs);
    let held: Value = null;
    const operations = made.map(({ k, calledMs, returnedMs }): Operation => {
      if (k % 2 === 0) return read(held, calledMs, returnedMs);
      held = `${k}`;
      return write(held, calledMs, returnedMs);
    });
    assert.ok(isLinearizable(operations));
    const place = operations.findLastIndex(({ kind }) => kind === 'read');
    assert.ok(!isLinearizable(operations.with(place, { ...(operations[place] as Operation), kind: 'read', value: '1' })));
  });
});
