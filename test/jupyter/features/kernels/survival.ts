/** What kernels and terminals survive, and when they start again elsewhere. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { longCellTimeout, until } from '../../../support/deadline.ts';
import { KernelClient } from './client.ts';
import { token, type Fleet, type Member } from './fleet.ts';

const kernelsOf = ({ container }: Member): unknown => JSON.parse(container.inside('/usr/lib/regent/kernels list'));
const waitFor = (file: string): string => `while not os.path.exists("/shared/notebooks/${file}"): time.sleep(0.02)`;

export function survivalCases(current: () => Fleet): void {
  const touch = (file: string): void => writeFileSync(join(current().share, 'notebooks', file), '');
  const exists = (file: string): boolean => existsSync(join(current().share, 'notebooks', file));

  test('output, replies and requests for input wait for the next Jupyter, and interrupt and restart work there', async () => {
    const fleet = current();
    const [first, client, bare] = [fleet.leader, await KernelClient.start(fleet, 'numbers.ipynb'), await KernelClient.start(fleet)];
    const [before, sessions] = [await client.location(), await fleet.api<{ id: string }[]>('GET', 'sessions')];
    assert.equal(before[0], first.taskId);
    await fleet.api('PATCH', `sessions/${sessions[0]?.id}`, { path: 'renamed.ipynb' });
    const counting = client.execute(`import os, time\nprint(0)\n${waitFor('go')}\nfor n in range(1, 4000): print(n, flush=True)`);
    const asking = client.execute('open("counted", "w").close(); print("hello", input())');
    const sleeping = bare.execute('import time; print("asleep", flush=True); time.sleep(600)');
    await until('both cells run', () => client.printed(counting) === '0' && bare.printed(sleeping) === 'asleep');
    assert.deepEqual(kernelsOf(first), {
      kernels: [
        { id: client.id, notebook: 'renamed.ipynb', busy: true },
        { id: bare.id, notebook: null, busy: true },
      ],
    });

    await fleet.move(fleet.follower, 'kill');
    touch('go');
    await until('the cell ends without a client', () => exists('counted'), 60_000);
    const found = await fleet.api<{ id: string; path: string; kernel: { id: string } }[]>('GET', 'sessions');
    assert.deepEqual(
      found.map(({ id, path, kernel }) => [id, path, kernel.id]),
      [[sessions[0]?.id, 'renamed.ipynb', client.id]],
    );
    assert.equal((await fleet.api<{ execution_state: string }>('GET', `kernels/${bare.id}`)).execution_state, 'busy');
    await Promise.all([client.connect(), bare.connect()]);
    assert.equal(await client.result(counting), Array.from({ length: 4000 }, (_, n) => n).join('\n'));
    await until('the kernel asks for input', () => client.of(asking, 'input_request').length === 1);
    client.send('stdin', 'input_reply', { value: 'again' });
    assert.equal(await client.result(asking), 'hello again');
    assert.deepEqual(await client.location(), before);

    await fleet.api('POST', `kernels/${bare.id}/interrupt`);
    assert.match(await bare.result(sleeping), /^asleep\nKeyboardInterrupt/);
    await fleet.api('POST', `kernels/${client.id}/restart`);
    assert.equal(await client.run('print("n" in globals())'), 'False');
    assert.equal(client.restarts + bare.restarts, 0);
    await Promise.all([client.shutDown(), bare.shutDown()]);
    assert.deepEqual(kernelsOf(first), { kernels: [] });
  });

  test('a full buffer drops the oldest output, reports it, and keeps the end of the cell', async () => {
    const fleet = current();
    const client = await KernelClient.start(fleet);
    const flood = 'for n in range(80): print(n, "x" * 2**20, flush=True)';
    const cell = client.execute(`import os, time\nprint("start")\n${waitFor('flood')}\n${flood}`);
    await until('the cell runs', () => client.printed(cell) === 'start');
    client.disconnect();
    await until(
      'it has no client',
      async () => (await fleet.api<{ connections: number }>('GET', `kernels/${client.id}`)).connections === 0,
    );
    touch('flood');
    await until(
      'the cell ends',
      async () => (await fleet.api<{ execution_state: string }>('GET', `kernels/${client.id}`)).execution_state === 'idle',
      60_000,
      100,
    );
    await client.connect();
    const [start, , notice, ...numbers] = (await client.result(cell)).replaceAll(/ ?x+$/gm, '').split('\n');
    assert.deepEqual([start, notice], ['start', 'regent: some output was dropped, because the buffer was full']);
    assert.ok(numbers.length > 4 && numbers.length < 65, String(numbers.length));
    assert.deepEqual(
      numbers.map(Number),
      numbers.map((_, k) => 80 - numbers.length + k),
    );
    await client.shutDown();
  });

  test('a terminal keeps its shell, its size and its job, and a kernel that the share does not list is found', async (t) => {
    const fleet = current();
    const { name } = await fleet.api<{ name: string }>('POST', 'terminals');
    let screen = '';
    const type = (text: string, size: readonly number[] = []): void => {
      const socket = new WebSocket(`ws://${fleet.host}/terminals/websocket/${name}?token=${token}`);
      t.after(() => socket.terminate());
      socket.on('error', () => undefined);
      socket.on('message', (data: Buffer) => (screen += String((JSON.parse(data.toString()) as unknown[])[1])));
      socket.on('open', () =>
        [
          ['set_size', ...size],
          ['stdin', text],
        ].forEach((message) => socket.send(JSON.stringify(message))),
      );
    };
    type('kept=$((6 * 7)); echo "set $kept"; sleep 600\r', [31, 97]);
    const { container } = fleet.leader;
    await until('the job runs', () => container.inside('pgrep -fx "sleep 600"; true') !== '', 20_000, 100);
    const client = await KernelClient.start(fleet, 'unlisted.ipynb');
    rmSync(join(fleet.share, '.jupyter/open.json'));
    await fleet.move(fleet.follower);
    type('\u0003');
    await until('Ctrl-C ends the job', () => container.inside('pgrep -fx "sleep 600"; true') === '', 20_000, 100);
    type('echo "still $kept $(stty size)"; exit\r');
    await until('the shell answers', () => screen.includes('still 42 31 97'));
    await until('the terminal is gone', async () => (await fleet.api<unknown[]>('GET', 'terminals')).length === 0);
    assert.match(JSON.stringify(await fleet.api('GET', 'sessions')), new RegExp(`unlisted.ipynb.*${client.id}`));
    await client.shutDown();
  });

  test('a supervisor serves neither an older Jupyter nor a peer without the key, and kernels listen on loopback', async () => {
    const fleet = current();
    const client = await KernelClient.start(fleet);
    const { taskId, address } = fleet.follower;
    const ask = (target: string): Promise<string> =>
      client.run(`from regent_jupyter.kernels import link
try:
    peer = await link.connect("${target}", "${address}")
    peer.send({"purpose": "manage", "epoch": [1, 0], "endsWithServer": False})
    print((await peer.receive())[0])
except OSError as error:
    print(type(error).__name__)`);
    assert.equal(await ask(taskId), "{'error': 'a newer Jupyter has taken over'}");
    assert.match(await ask('another-task'), /^(SSLError|ConnectionResetError)$/);
    const listening = 'import psutil; print({c.laddr.ip for c in psutil.Process().net_connections() if c.status == "LISTEN"})';
    assert.equal(await client.run(listening), "{'127.0.0.1'}");
    await client.shutDown();
  });

  test('the kernels of a crashed supervisor are killed and restarted', async () => {
    const fleet = current();
    const client = await KernelClient.start(fleet, 'crash.ipynb');
    await client.run('import subprocess; job = subprocess.Popen(["sleep", "601"])');
    fleet.leader.container.inside('sv kill kernels');
    await until('its job is killed', () => fleet.leader.container.inside('pgrep -fx "sleep 601"; true') === '', 20_000, 100);
    await client.connect();
    await until('the client is notified', () => client.restarts === 1);
    assert.equal(await client.run('print("job" in globals())'), 'False');
    await client.shutDown();
  });

  test('spread kernels avoid the leader and a draining container, and restart elsewhere only once theirs has left the roster', async () => {
    const fleet = current();
    const [draining, target] = fleet.members.filter((member) => member !== fleet.leader);
    assert.ok(draining !== undefined && target !== undefined);
    fleet.placement = 'spread';
    fleet.sendRoster();
    const pair = await Promise.all([KernelClient.start(fleet), KernelClient.start(fleet)]);
    const places = await Promise.all(pair.map(async (one) => (await one.location())[0]));
    assert.deepEqual(places.toSorted(), [draining.taskId, target.taskId].toSorted());
    await Promise.all(pair.map((one) => one.shutDown()));
    draining.accepts = false;
    fleet.sendRoster();
    const client = await KernelClient.start(fleet, 'moved.ipynb');
    assert.equal((await client.location())[0], target.taskId);

    const cell = client.execute('import time; answer = [42]; print("asleep", flush=True); time.sleep(600)');
    await until('the cell runs', () => client.printed(cell) === 'asleep');
    assert.deepEqual(JSON.parse(target.container.inside('/usr/lib/regent/kernels save 120')), { saved: [client.id], failed: [] });
    assert.match(await client.result(cell), /KeyboardInterrupt/);

    await target.container.end();
    draining.accepts = true;
    await fleet.move(draining);
    // A new kernel has started meanwhile, so the old one would have too.
    await (await KernelClient.start(fleet)).shutDown();
    for (const member of fleet.members) if (member !== target) assert.deepEqual(kernelsOf(member), { kernels: [] });
    assert.match(readFileSync(join(fleet.share, '.jupyter/open.json'), 'utf8'), new RegExp(`"host": "${target.taskId}"`));

    fleet.drop(target);
    fleet.sendRoster();
    await client.connect();
    await until('the client is notified', () => client.restarts === 1);
    assert.match(await client.run('print(answer)'), /restored \d+ variables.*\n\[42\]$/);
    await fleet.api('POST', `kernels/${client.id}/restart`);
    assert.equal(await client.run('print("answer" in globals())'), 'False');
    await client.shutDown();
  });

  test('while the share stalls at a takeover, a lost kernel is not reported as missing, and a surviving one responds', async () => {
    const fleet = current();
    const survivor = await KernelClient.start(fleet);
    const [session, kernel] = ['33333333-3333-4333-8333-333333333333', '44444444-4444-4444-8444-444444444444'];
    const list = join(fleet.share, '.jupyter/open.json');
    const records = (): { id: string }[] => (JSON.parse(readFileSync(list, 'utf8')) as { processes: { id: string }[] }).processes;
    await until('the share lists the kernel and its client', () => records().some((one) => one.id === survivor.id && 'streams' in one));
    rmSync(list);
    execFileSync('mkfifo', ['--mode=666', list]);
    await fleet.move(fleet.follower);

    const answers = Promise.all([
      fleet.api<{ id: string }>('GET', `kernels/${kernel}`),
      fleet.api<{ id: string }[]>('GET', 'sessions'),
      fleet.api<{ name: string }>('GET', 'terminals/8'),
    ]);
    answers.catch(() => undefined);
    try {
      await survivor.connect();
      assert.equal(await survivor.run('print(6 * 7)'), '42');
    } finally {
      const text = JSON.stringify({ sessions: [[session, 'b.ipynb', 'b.ipynb', 'notebook', kernel, 'python3']], terminals: ['8'] });
      const pipe = openSync(list, 'w');
      // Jupyter reads the list again before it updates it, and would block on the pipe.
      rmSync(list);
      writeFileSync(list, text);
      writeFileSync(pipe, text);
      closeSync(pipe);
    }
    const [lost, sessions, terminal] = await answers;
    assert.deepEqual([lost.id, sessions.some(({ id }) => id === session), terminal.name], [kernel, true, '8']);
    // The lost kernel is still restarting.
    await fleet.api('DELETE', `sessions/${session}`);
    await Promise.all([1, 2].map(() => fleet.api('POST', `kernels/${survivor.id}/restart`)));
    await fleet.api('DELETE', 'terminals/8');
    await survivor.shutDown();
    for (const member of fleet.members) assert.deepEqual(kernelsOf(member), { kernels: [] });
  });

  test('the sessions and terminals that an earlier release listed are opened again', async () => {
    const fleet = current();
    await fleet.api('PUT', 'contents/old', { type: 'directory' });
    const [session, kernel] = ['11111111-1111-4111-8111-111111111111', '22222222-2222-4222-8222-222222222222'];
    const earlier = { sessions: [[session, 'old/a.ipynb', 'a.ipynb', 'notebook', kernel, 'python3']], terminals: ['7'] };
    // A running Jupyter could replace the list.
    await fleet.move(fleet.follower, 'end', () => writeFileSync(join(fleet.share, '.jupyter/open.json'), JSON.stringify(earlier)));
    assert.equal((await fleet.api<{ kernel: { id: string } }>('GET', `sessions/${session}`)).kernel.id, kernel);
    const printed = await runCell(
      `ws://${fleet.host}/api/kernels/${kernel}/channels?token=${token}`,
      'import os; print(os.getcwd(), __session__)',
      false,
      longCellTimeout,
    );
    assert.equal(printed, '/mnt/regent/share/notebooks/old /mnt/regent/share/notebooks/old/a.ipynb\n');
    await fleet.api('DELETE', `sessions/${session}`);
    await fleet.api('DELETE', 'terminals/7');
  });
}
