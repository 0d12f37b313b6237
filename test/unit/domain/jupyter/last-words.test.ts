import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { summarizeFailure } from '../../../../src/domain/jupyter/last-words.ts';

describe('the failure summary of a service that did not start', () => {
  test('is the last log line that states an error', () => {
    const log = [
      'Traceback (most recent call last):',
      '  File "/opt/jupyter/lib/x.py", line 3, in <module>',
      "PermissionError: [Errno 13] Permission denied: '/shared/notebooks'",
      '[I ServerApp] Shutting down 2 extensions',
      '',
    ].join('\n');
    assert.equal(
      summarizeFailure(log, { exitCode: 1, signal: null }),
      "PermissionError: [Errno 13] Permission denied: '/shared/notebooks'",
    );
  });

  test('ignores the log of an earlier start', () => {
    const log = ["[W ServerApp] wrote error: 'Forbidden'", '--- Jupyter starts', '/opt/jupyter/bin/python: No module named jupyterlab'];
    assert.equal(summarizeFailure(log.join('\n'), null), '/opt/jupyter/bin/python: No module named jupyterlab');
    assert.equal(summarizeFailure([...log.slice(0, 2), ''].join('\n'), { exitCode: 1, signal: null }), 'exited with status 1');
  });

  test('is the exit status if the log has no error', () => {
    assert.equal(summarizeFailure('[I ServerApp] starting\n', { exitCode: null, signal: 9 }), 'killed by signal 9, possibly out of memory');
    assert.equal(summarizeFailure('', { exitCode: 3, signal: null }), 'exited with status 3');
  });

  test('is the last log line if the process has not exited, and is never empty or overlong', () => {
    assert.equal(summarizeFailure('one\ntwo\n\n', null), 'two');
    assert.equal(summarizeFailure('\n', null), 'its log is empty');
    assert.ok(summarizeFailure(`Error: ${'x'.repeat(9_000)}`, null).length <= 300);
  });
});
