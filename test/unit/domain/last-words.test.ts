import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { lastWords } from '../../../src/domain/last-words.ts';

describe('the last words of a service that did not start', () => {
  test('are the last line that says what was wrong', () => {
    const log = [
      'Traceback (most recent call last):',
      '  File "/opt/jupyter/lib/x.py", line 3, in <module>',
      "PermissionError: [Errno 13] Permission denied: '/shared/notebooks'",
      '[I ServerApp] Shutting down 2 extensions',
      '',
    ].join('\n');
    assert.equal(lastWords(log, { exitCode: 1, signal: null }), "PermissionError: [Errno 13] Permission denied: '/shared/notebooks'");
  });

  test('are not what an earlier one said', () => {
    const log = ["[W ServerApp] wrote error: 'Forbidden'", '--- Jupyter starts', '/opt/jupyter/bin/python: No module named jupyterlab'];
    assert.equal(lastWords(log.join('\n'), null), '/opt/jupyter/bin/python: No module named jupyterlab');
    assert.equal(lastWords([...log.slice(0, 2), ''].join('\n'), { exitCode: 1, signal: null }), 'exited with status 1');
  });

  test('are how its process ended, where the log does not say', () => {
    assert.equal(lastWords('[I ServerApp] starting\n', { exitCode: null, signal: 9 }), 'killed by signal 9, possibly out of memory');
    assert.equal(lastWords('', { exitCode: 3, signal: null }), 'exited with status 3');
  });

  test('are its last line, where it did not end; and never nothing', () => {
    assert.equal(lastWords('one\ntwo\n\n', null), 'two');
    assert.equal(lastWords('\n', null), 'its log is empty');
    assert.ok(lastWords(`Error: ${'x'.repeat(9_000)}`, null).length <= 300);
  });
});
