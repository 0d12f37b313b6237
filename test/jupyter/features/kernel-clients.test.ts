/** The client that a server extension gets from a kernel's manager, in real containers. */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { until } from '../../support/deadline.ts';
import { KernelClient } from './kernels/client.ts';
import { Fleet } from './kernels/fleet.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';

const config = JSON.stringify({ ServerApp: { jpserver_extensions: { probe_extension: true } } });
const install = `install -m 644 /shared/probe_extension.py /opt/jupyter/lib/python3.*/site-packages
  echo '${config}' > /opt/jupyter/etc/jupyter/jupyter_server_config.d/probe.json`;
const printHostname = 'print(__import__("socket").gethostname(), end="")';

function cases(): void {
  let fleet: Fleet;
  let kernel: KernelClient;
  const run = (code: string, keep = false): Promise<{ status: string; printed: string }> =>
    fleet.api('POST', `probe/${kernel.id}`, { code, keep });

  before(async () => {
    fleet = await Fleet.create();
    fleet.placement = 'spread';
    const [first] = await Promise.all([fleet.add(), fleet.add()]);
    copyFileSync(join(import.meta.dirname, 'kernels/probe_extension.py'), join(fleet.share, 'probe_extension.py'));
    first.container.inside(install);
    first.accepts = false;
    await fleet.serve(first);
    kernel = await KernelClient.start(fleet);
    first.accepts = true;
    fleet.sendRoster();
  });
  after(() => fleet.close());

  test("an extension runs code in another container's kernel, answers its prompt, and gets every output", async () => {
    assert.deepEqual(await run(printHostname), { status: 'ok', printed: fleet.follower.taskId });
    const lines = Array.from({ length: 1500 }, (_, n) => `typed ${n}\n`);
    const code = 'word = input()\nfor n in range(1500): print(word, n, flush=True)';
    assert.deepEqual(await run(code), { status: 'ok', printed: lines.join('') });
    assert.equal(await kernel.run('print(word)'), 'typed');
  });

  test('clients that poll at the same time each get their reply, and leave no descriptor open', async () => {
    const descriptors = (): number => Number(fleet.leader.container.inside('ls /proc/$(pgrep -f "regent_standb[y]")/fd | wc -l'));
    const initially = descriptors();
    for (let round = 0; round < 10; round += 1) {
      const replies = await Promise.all([1, 2, 3].map(() => fleet.api<{ hostname: string }>('GET', `probe/${kernel.id}`)));
      for (const { hostname } of replies) assert.equal(hostname, fleet.follower.taskId);
    }
    await until('the descriptors are closed', () => descriptors() < initially + 10, 20_000, 100);
  });

  test('a client follows its kernel into another container', async () => {
    await run('', true);
    const { follower } = fleet;
    await follower.container.end();
    fleet.drop(follower);
    fleet.sendRoster();
    await kernel.connect();
    await kernel.run('');
    assert.deepEqual(await run(printHostname), { status: 'ok', printed: fleet.leader.taskId });
  });
}

if (isInNamespace) describe('kernel clients', cases);
else test('kernel clients in real containers', { skip: noNode }, (t) => rerunInNamespace(t, import.meta.filename));
