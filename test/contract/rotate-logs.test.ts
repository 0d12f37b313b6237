/** The rotation of GlusterFS' logs. test/servers/hosts/storage-checks.ts checks that the brick supervisor runs it. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { command } from '../../src/util/process.ts';

function setUp(t: TestContext) {
  const logs = mkdtempSync(join(tmpdir(), 'regent-logs-'));
  t.after(() => rmSync(logs, { recursive: true }));
  mkdirSync(join(logs, 'bricks'));
  return {
    logs,
    rotate: () => command('bash', [join(import.meta.dirname, '../../src/storage/gluster_guards/rotate-logs.sh'), logs, '10']),
  };
}

test('a large log is rotated while its writer keeps it open, and a small one stays', async (t) => {
  const { logs, rotate } = setUp(t);
  const log = join(logs, 'bricks/brick.log');
  await using writer = await open(log, 'a');
  writeFileSync(join(logs, 'cli.log'), 'small\n');
  for (const line of ['the first line\n', 'the second line\n']) {
    await writer.write(line);
    await rotate();
    assert.equal(readFileSync(`${log}.1`, 'utf8'), line);
  }
  await writer.write('third\n');
  assert.equal(readFileSync(log, 'utf8'), 'third\n');
  assert.equal(statSync(`${log}.1`).mode & 0o777, 0o600);
  const files = readdirSync(logs, { recursive: true, encoding: 'utf8' });
  assert.deepEqual(files.sort(), ['bricks', 'bricks/brick.log', 'bricks/brick.log.1', 'cli.log']);
});

test('only the end of a very large log is kept', async (t) => {
  const { logs, rotate } = setUp(t);
  writeFileSync(join(logs, 'glustershd.log'), 'a'.repeat(100) + 'b'.repeat(20));
  await rotate();
  assert.equal(readFileSync(join(logs, 'glustershd.log.1'), 'utf8'), 'b'.repeat(20));
});

test('a log is emptied even if its copy cannot be written, as on a full disk', async (t) => {
  const { logs, rotate } = setUp(t);
  writeFileSync(join(logs, 'cli.log'), 'a'.repeat(100));
  mkdirSync(join(logs, 'cli.log.1'));
  await rotate();
  assert.equal(statSync(join(logs, 'cli.log')).size, 0);
});
