import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { explainExitStatus } from '../../../../src/domain/containers/exit-status.ts';

test('a known exit status is explained, and other messages are unchanged', () => {
  assert.equal(explainExitStatus('Container exited with status 70'), 'Container exited with status 70, because its etcd exited');
  assert.equal(explainExitStatus('Command exited with status 137'), 'Command exited with status 137, because it was killed');
  assert.equal(explainExitStatus('Container exited with status 1'), 'Container exited with status 1');
  assert.equal(explainExitStatus('Executor terminated'), 'Executor terminated');
  const limit = 'Memory limit exceeded: Requested: 1056MB Maximum Used: 1056MB';
  assert.equal(explainExitStatus(`${limit}\n\nMEMORY STATISTICS: \ncache 0\nrss 1\n`), limit);
  assert.equal(explainExitStatus('Memory limit exceeded: \nMEMORY STATISTICS post-OOM: \nanon: 1GB\n'), 'Memory limit exceeded');
});

test('a multi-line message is collapsed to one line', () => {
  assert.equal(explainExitStatus('Failed to launch container:\n  no such file\n'), 'Failed to launch container: no such file');
});

test("every exit status of the node image's init script has an explanation", () => {
  const init = readFileSync(join(import.meta.dirname, '../../../../image/rootfs/usr/lib/regent/init'), 'utf8');
  const statuses = [...init.matchAll(/ended=(?:\$\{ended:-)?([1-9]\d*)/g)].map(([, status]) => status);
  assert.deepEqual([...new Set(statuses)], ['70', '71']);
  for (const status of statuses) assert.match(explainExitStatus(`exited with status ${status}`), /because/);
});
