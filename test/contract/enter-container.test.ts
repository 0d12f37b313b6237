/** Running a command in a container of the Mesos containerizer, which `verify` does. Namespaces from unshare stand for the container. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../src/util/process.ts';
import { skipUnless } from '../support/prerequisites.ts';

const enter = join(import.meta.dirname, '../../src/adapters/mesos-containerizer/enter.ts');

test(
  'a command runs in the container without privileges, also if /tmp is noexec',
  { skip: skipUnless(process.getuid?.() === 0, 'needs root') },
  async (t) => {
    const container = spawn('unshare', ['--uts', '--net', 'sh', '-c', 'hostname inside && echo && exec cat']);
    t.after(() => container.kill());
    await once(container.stdout, 'data');
    const script = `const { runInside } = await import(${JSON.stringify(enter)});
    console.log(JSON.stringify(await runInside(${container.pid}, ['sh', '-c', 'hostname; id -u; grep NoNewPrivs /proc/self/status; exit 5'], 60_000)));`;
    // Node and its libraries get a mount of their own, because the checkout may be below /tmp.
    const hardened = `folder=$(dirname "$0"); mount --bind "$folder" "$folder"
      mount --rbind /tmp /tmp; mount -o remount,bind,noexec /tmp; exec env TMPDIR=/tmp "$0" "$@"`;
    const output = await command('unshare', ['--mount', 'sh', '-ec', hardened, process.execPath, '--input-type=module', '--eval', script]);
    assert.deepEqual(JSON.parse(output), { exitCode: 5, stdout: 'inside\n1000\nNoNewPrivs:\t1\n', stderr: '' });
  },
);
