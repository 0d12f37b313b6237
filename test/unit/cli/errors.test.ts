/** How the CLI prints errors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeError } from '../../../src/util/output.ts';
import { RegentError } from '../../../src/domain/errors.ts';

test('a RegentError prints its message, its cause and the next step', () => {
  const error = new RegentError('REGENT_TEST', 'the master does not answer', { cause: new Error('refused'), next: 'Run: ./regent status' });
  assert.equal(describeError(error), 'regent: the master does not answer\n  because: refused\n  Run: ./regent status\n');
});

test('an unexpected error prints its message, and its stack trace only with REGENT_TRACE=1', () => {
  const error = new TypeError('x is undefined');
  assert.doesNotMatch(describeError(error), /^\s+at /m);
  assert.match(describeError(error), /x is undefined[\s\S]*REGENT_TRACE=1/);
  process.env['REGENT_TRACE'] = '1';
  try {
    assert.match(describeError(error), /^\s+at /m);
  } finally {
    delete process.env['REGENT_TRACE'];
  }
});
