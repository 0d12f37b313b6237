import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { eventLogCapacity, recordEvent, formatEventLogEntry } from '../../../../src/domain/events/event-log.ts';
import { createEvent, type RegentEvent } from '../../../../src/domain/events/catalog.ts';
import type { EventLogEntry } from '../../../../src/domain/monitoring/status.ts';

const note = (text: string): RegentEvent => createEvent('daemon.note', { text });
const after = (sentences: readonly string[]): readonly EventLogEntry[] =>
  sentences.reduce<readonly EventLogEntry[]>((all, sentence, k) => recordEvent(all, note(sentence), k * 1_000), []);

describe('the event log', () => {
  test('keeps one entry with a count for a repeated event, however many others come between', () => {
    const others = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    const kept = after(others.flatMap((other) => ['again', other]));
    assert.deepEqual(
      kept.map(({ sentence, times }) => [sentence, times]),
      [...others.slice(0, -1).map((other) => [other, 1]), ['again', 8], ['h', 1]],
    );
    assert.equal(kept.find(({ sentence }) => sentence === 'again')?.firstMs, 0);
  });

  test('is bounded, has no duplicates and ends with the latest event', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(80).map(String), { minLength: 1, maxLength: 300 }), (sentences) => {
        const kept = after(sentences);
        assert.ok(kept.length <= eventLogCapacity);
        assert.equal(new Set(kept.map(({ sentence }) => sentence)).size, kept.length);
        assert.equal(kept.at(-1)?.sentence, sentences.at(-1));
        assert.deepEqual(
          kept.map(({ atMs }) => atMs),
          kept.map(({ atMs }) => atMs).toSorted((a, b) => a - b),
        );
      }),
    );
  });

  test('formats an entry with its time in UTC', () => {
    assert.equal(
      formatEventLogEntry({ atMs: 3_600_000, ...note('it is so'), times: 1, firstMs: 3_600_000 }),
      '01:00:00.000Z  daemon.note: it is so',
    );
    assert.equal(
      formatEventLogEntry({ atMs: 3_600_000, ...note('it is so'), times: 3, firstMs: 0 }),
      '01:00:00.000Z  daemon.note: it is so (3 times since 00:00:00.000Z)',
    );
  });
});
