import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { createLines } from '../../../src/adapters/lines.ts';

test('lines are reassembled from any chunking, and overlong ones are dropped', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ maxLength: 12 })), fc.array(fc.nat(9)), (lines, cuts) => {
      const received: string[] = [];
      const reader = createLines(8, (line) => received.push(line));
      const sent = lines.map((line) => line.replaceAll('\n', ' '));
      let text = sent.map((line) => `${line}\n`).join('');
      for (const cut of [...cuts, text.length]) {
        reader.take(text.slice(0, cut));
        text = text.slice(cut);
      }
      assert.deepEqual(
        received,
        sent.filter((line) => line.length <= 8),
      );
    }),
  );
});

test('an endless line is not buffered, and the next line is delivered', () => {
  const received: string[] = [];
  const reader = createLines(1_000, (line) => received.push(line));
  const chunk = 'x'.repeat(32_768);
  const before = process.memoryUsage().heapUsed;
  // 400 MB.
  for (let k = 0; k < 12_500; k += 1) reader.take(chunk);
  assert.ok(process.memoryUsage().heapUsed - before < 50_000_000);
  reader.take('\nand on\n');
  assert.deepEqual(received, ['and on']);
});
