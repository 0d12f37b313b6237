/** The priority of builds and uploads under a real systemd. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { atLowPriority } from '../../../src/host/low-priority.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import { TestHost } from './test-host.ts';

const lowered = (script: string, ...args: readonly string[]): string =>
  atLowPriority(['sh', '-c', script, ...args])
    .map(shellQuote)
    .join(' ');
/** The niceness, and the cgroup in systemd's hierarchy. */
const describeSelf = `nice; sed -nE 's/^[0-9]+:(name=systemd)?://p' /proc/self/cgroup | head -n 1`;

for (const debian of [12, 13] as const)
  describe(`background work on Debian ${debian}`, () => {
    let host: TestHost;
    before(async () => void (host = await TestHost.start('priority', { debian })));
    after(() => host.destroy());

    test('gets low weights beside the top-level slices', async () => {
      const properties = 'systemctl show --property=Slice,CPUWeight,IOWeight "$(grep -om1 "run-.*\\.scope" /proc/self/cgroup)"';
      const lines = (await host.sh(lowered(`${describeSelf}; ${properties} | sort`))).trim().split('\n');
      assert.match(lines.join(' '), /^10 \S*\/run-[\w-]+\.scope CPUWeight=10 IOWeight=10 Slice=-\.slice$/);
    });

    test('keeps its arguments, input, exit code and an inherited lock', async () => {
      const script = 'printf "%s|" "$@"; cat; flock --nonblock 9 && ! flock --nonblock /run/test.lock true && exit 7';
      const args = ['$HOME', '${HOME}', '$$', '%n', 'a b', ''];
      const command = `exec 9>/run/test.lock; flock 9; echo input | ${lowered(script, 'sh', ...args)}`;
      const { exitCode, stdout, stderr } = await host.run(['sh', '-c', command]);
      assert.deepEqual([exitCode, stdout, stderr], [7, `${args.join('|')}|input\n`, '']);
    });

    test('keeps its process id, so that signals reach it', async () => {
      const child = host.spawn([
        'sh',
        '-c',
        `echo $$ >/run/test.pid; exec ${lowered('trap "exit 9" TERM; echo; while :; do sleep 0.1; done')}`,
      ]);
      const exit = once(child, 'exit');
      await once(child.stdout, 'data');
      await host.sh('kill "$(cat /run/test.pid)"');
      assert.equal((await exit)[0], 9);
    });

    test('has only the niceness without root, or if systemd does not answer', async () => {
      const expected = (await host.sh(describeSelf)).replace(/^-?\d+/, '10');
      assert.equal(await host.sh(`setpriv --reuid=nobody ${lowered(describeSelf)}`), expected);
      process.kill(host.pid, 'SIGSTOP');
      try {
        assert.equal(await host.sh(lowered(describeSelf)), expected);
      } finally {
        process.kill(host.pid, 'SIGCONT');
      }
    });
  });
