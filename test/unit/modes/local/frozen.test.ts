import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitUntil } from '../../../../src/util/wait.ts';

const frozen = join(import.meta.dirname, '../../../../src/modes/local/chaos/frozen.ts');
/** proc(5): `T` for a process that is stopped. */
const isStopped = (pid: number): boolean => /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));

for (const [interruption, status, earlier] of [
  ['SIGHUP', 129, ''],
  ['SIGINT', 130, ''],
  ['SIGTERM', 143, ''],
  ['SIGINT', 7, "process.once('SIGINT', () => process.exit(7));"],
] as const) {
  test(`a process that chaos has frozen resumes when chaos receives ${interruption}${earlier && ' in an earlier handler'}`, async (t) => {
    const victim = spawn('sleep', ['60']);
    t.after(() => victim.kill('SIGKILL'));
    const pid = victim.pid ?? assert.fail();
    const code = `const { Frozen } = await import(${JSON.stringify(frozen)});
      ${earlier} new Frozen().signal(${pid}, 'SIGSTOP'); console.log('frozen'); setInterval(() => {}, 1000);`;
    const chaos = spawn(process.execPath, ['--input-type=module', '-e', code], { stdio: ['ignore', 'pipe', 'inherit'] });
    t.after(() => chaos.kill('SIGKILL'));
    await once(chaos.stdout, 'data');
    while (!isStopped(pid)) await new Promise((resolve) => setTimeout(resolve, 5));
    chaos.kill(interruption);
    assert.deepEqual(await once(chaos, 'exit'), [status, null]);
    assert.ok(await waitUntil(() => !isStopped(pid), 10_000));
  });
}
