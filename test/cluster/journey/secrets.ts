/** Users' secrets on a real cluster. */
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import type { JobRun } from '../../../src/domain/jobs/job.ts';
import { command } from '../../../src/util/process.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { findUserSecret } from '../rig/find-secrets.ts';
import { asUser, docker, eventually, idOf, members, succeeds } from '../rig/lifecycle/etcd-client.ts';
import { healthy, listen, main, name, regent } from '../rig/test-cluster.ts';
import { openJupyter } from './cluster.ts';

const marker = randomBytes(12).toString('hex');
const value = `${marker} "a" 'b' $(id) \\n %s <ü>\nsecond line\n`;
/** The tests print values in hexadecimal, so that only Regent could have stored the value itself. */
const hex = Buffer.from(value).toString('hex');
const printHex = 'import os; print(os.environ.get("DB_PASSWORD", "").encode().hex())';

export const setSecret = (input = value): Promise<string> =>
  command(process.execPath, [main, 'secrets', 'set', 'DB_PASSWORD', '--name', name], { input });

export async function assertLoginHasSecret(): Promise<void> {
  assert.equal(await regent('ssh', `${name}-1`, '--', `python3 -c '${printHex}'`), hex);
}

export function secretTests(): void {
  test('a new kernel gets a secret at once, and its current value when it is restored after a failover', async () => {
    await using jupyter = await openJupyter();
    await setSecret(`${marker}\n`);
    const session = { path: 'secret.ipynb', type: 'notebook', kernel: { name: 'python3' } };
    const { id } = JSON.parse(String(await jupyter.request('POST', '/api/sessions', session))).kernel as { id: string };
    assert.equal(
      await jupyter.runInKernel(id, `import os; x = 42; copy = [os.environ["DB_PASSWORD"]]\n${printHex}`),
      `${Buffer.from(marker).toString('hex')}\n`,
    );
    await setSecret();
    const findHost = async () => (await members()).find(({ kernels }) => kernels?.some((kernel) => kernel.id === id));
    const killed = idOf(await eventually('the kernel is listed', findHost));
    await succeeds(docker('kill', killed));
    await healthy([killed]);
    assert.match(await jupyter.runInKernel(id, `print(x)\n${printHex}`), new RegExp(`^42\n${hex}$`, 'm'));
    assert.equal(await asUser(`grep -rlF ${marker} /shared/home/.regent/variables || test $? = 1`), '');
    await jupyter.stopKernel(id);
  });

  test('a terminal and an SSH login get it', async (t) => {
    await using jupyter = await openJupyter();
    const terminal = JSON.parse(String(await jupyter.request('POST', '/api/terminals', {}))).name as string;
    const socket = new WebSocket(`ws://${listen}/terminals/websocket/${terminal}?token=${await regent('token')}`);
    t.after(() => socket.terminate());
    let screen = '';
    socket.on('message', (data: Buffer) => (screen += String(JSON.parse(data.toString())[1])));
    await once(socket, 'open');
    socket.send(JSON.stringify(['stdin', `python3 -c '${printHex}'\r`]));
    await eventually('the terminal prints the value', async () => screen.includes(hex));
    await jupyter.request('DELETE', `/api/terminals/${terminal}`);
    await assertLoginHasSecret();
  });

  test('a job gets it and masks it, and Regent has stored it nowhere in plain text', async () => {
    const printHash = 'import hashlib, os; print(hashlib.sha256(os.environb[b"DB_PASSWORD"]).hexdigest())';
    await asUser(writeNotebook('leak.ipynb', printHash, 'for c in os.environ["DB_PASSWORD"]: print(c, end="", flush=True)'));
    await regent('jobs add', 'leak.ipynb');
    const { run, text } = JSON.parse(await regent('jobs run', 'leak', '--wait', '--json')) as { run: JobRun; text: string };
    assert.equal(text, `${hash('sha256', value)}\n***\n`);
    assert.match(await asUser(`cat /shared/notebooks/${run.result}`), /"\*\*\*/);
    assert.equal(await asUser(`grep -rlsF ${marker} /shared/notebooks/ /shared/.jupyter/ || true`), '');
    assert.deepEqual(await findUserSecret(name, marker), []);
    await regent('jobs remove', 'leak');
  });

  test('a removed secret is neither listed nor in a new kernel', async () => {
    assert.match(await regent('secrets list'), /^DB_PASSWORD +\d{4}-/m);
    await regent('secrets remove', 'DB_PASSWORD');
    assert.deepEqual(JSON.parse(await regent('secrets list', '--json')), { name, secrets: [] });
    await using jupyter = await openJupyter();
    assert.equal(await jupyter.runCell(printHex), '\n');
  });
}
