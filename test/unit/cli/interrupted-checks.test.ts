// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { exitOf } from '../../../src/util/process.ts';
import { fakeDaemon } from './fake-daemon.ts';

const main = join(import.meta.dirname, '../../../src/bin/regent.ts');

for (const [args, files] of [
  [['verify'], /verify-\*/],
  [['chaos', 'kill-leader', '--yes'], /verify-\*.*chaos-\*/],
] as const)
  test(`an interrupted ${args[0]} names what it may have left`, async (t) => {
    const started = Promise.withResolvers<void>();
    const socket = await fakeDaemon(t, { '/v1/status': () => new Promise(() => started.resolve()) });
    const child = spawn(process.execPath, [main, ...args, '--socket', socket]);
    const exit = exitOf(child);
    await Promise.race([started.promise, exit]);
    child.kill('SIGINT');
    const { exitCode, stderr } = await exit;
    assert.equal(exitCode, 130, stderr);
    assert.match(stderr, /interrupted\. .*kernel/);
    assert.match(stderr, files);
  });
