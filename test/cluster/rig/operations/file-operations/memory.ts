/** A kernel that is killed at the container's memory limit tells its user why. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { readClusterFiles } from '../../../../../src/modes/local/access/cluster-files.ts';
import { until } from '../../../../support/deadline.ts';
import { slow } from '../../../../support/tags.ts';
import { healthy, name } from '../../test-cluster.ts';
import { Workspace } from './workspace.ts';

export const memMib = async (): Promise<number> => (await healthy()).applied?.memMib ?? Number(readClusterFiles(name).settings['mem']);

export const exceedLimit = async (): Promise<string> => `table = [b"x" * 2**20 for _ in range(${(await memMib()) + 256})]`;

export async function assertNamesLimit(message: string): Promise<void> {
  assert.match(message, new RegExp(`memory.* ${await memMib()} MiB.*\\./regent apply --mem \\d+G --name ${name}\``));
}

/** Runs a cell as a plain client, and returns the text of all messages up to the kernel's restart. */
async function runUntilRestart(work: Workspace, code: string): Promise<string> {
  const { kernel } = (await work.sessions())[0] ?? assert.fail('no session');
  const socket = new WebSocket(`${work.cluster.outside.socketUrl}/api/kernels/${kernel.id}/channels?token=${work.cluster.token}`);
  let messages = '';
  socket.on('message', (data: Buffer) => (messages += `${data.toString()}\n`));
  await once(socket, 'open');
  const header = { msg_id: crypto.randomUUID(), msg_type: 'execute_request', session: 'test', version: '5.3' };
  socket.send(JSON.stringify({ channel: 'shell', header, parent_header: {}, metadata: {}, content: { code, silent: false } }));
  await until('the kernel restarts', () => messages.includes('"restarting"'), 120_000, 100).finally(() => socket.close());
  return messages;
}

export function memoryTests(): void {
  test('a cell that exceeds mem gets an error with the limit and the command that raises it', async () => {
    await using work = await Workspace.open();
    const run = await work.startKernel();
    await assertNamesLimit(await runUntilRestart(work, await exceedLimit()));
    assert.equal(await run('print(42)'), '42');
  });

  test('a kernel that is killed between cells explains that in its next cell, and another kill does not blame memory', slow, async () => {
    await using work = await Workspace.open();
    const run = await work.startKernel();
    await runUntilRestart(work, `import threading; threading.Timer(2, exec, ['${await exceedLimit()}']).start()`);
    assert.equal(await run('pass'), '');
    await assertNamesLimit(await run('pass', true));
    assert.equal(await run('print(42)', true), '42');
    assert.doesNotMatch(await runUntilRestart(work, 'import os, time; time.sleep(0.5); os.kill(os.getpid(), 9)'), /memory/);
  });
}
