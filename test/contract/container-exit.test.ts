/** Under the Mesos containerizer, PID 1 is the executor, which outlives the task that it has reported as terminal. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { attempt } from '../../src/util/attempt.ts';
import { until } from '../support/deadline.ts';
import { isInNamespace, rerunInNamespace } from './namespace.ts';
import { noNode, NodeRoot } from './ports/real-node.ts';

const title = 'a container under an executor';
const exits = {
  'init is killed': ['kill -KILL $(cat /run/regent/init.pid)', '137'],
  'tini is killed': ['pkill -KILL -x tini', '137'],
  'etcd has died': ['kill -USR1 $(cat /run/regent/init.pid)', '70'],
} as const;
const startKernel = `setsid chpst -u regent sh -c 'echo $$ >>/run/regent/kernels/sessions; exec tail -f /dev/null' >/dev/null 2>&1 &`;

function cases(): void {
  const root = new NodeRoot();
  after(() => root.remove());

  for (const [cause, [command, status]] of Object.entries(exits))
    test(`no service or kernel keeps running after ${cause}`, async (t) => {
      const node = root.startUnderExecutor();
      t.after(() => node.end());
      const holds = (what: string, script: string) =>
        until(
          what,
          () => attempt(() => node.inside(`if ${script}; then echo yes; fi 2>/dev/null`))?.endsWith('yes\n') === true,
          30_000,
          100,
        );
      await holds('the services run', 'pgrep -x sshd && find /run/regent/kernels -type s | grep .');
      node.inside(`sv up jupyter; ${startKernel}`);
      await holds('the kernel runs', 'pgrep -x tail');
      node.inside(command);
      await holds('only the executor is left', `[ -s /run/status ] && ! pgrep -r DRST 'runsv|sshd|python|^regent-|tail|^run$'`);
      assert.equal(node.inside('cat /run/status').trim(), status);
    });
}

if (isInNamespace) describe(title, cases);
else test(title, { skip: noNode }, (t) => rerunInNamespace(t, import.meta.filename));
