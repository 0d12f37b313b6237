import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import ssh2, { type ClientCallback, type Client } from 'ssh2';
import { connect } from '../../../../src/adapters/ssh/connection.ts';
import { stretchAdapterTimeouts } from '../../../../src/adapters/timeouts.ts';
import { holdTimers } from '../../../contract/virtual-timers.ts';
import { until, within } from '../../../support/deadline.ts';
import { exit, isClosed, keyPair, ScriptedServer } from './scripted-server.ts';

const open = ({ port }: ScriptedServer, fingerprint: string | null = null) =>
  within('the connection', connect({ host: '127.0.0.1', port, username: 'root', privateKeys: [keyPair.privateKey], fingerprint }));
const fails = (work: Promise<unknown>, message: RegExp): Promise<void> =>
  assert.rejects(within('the failure', work), { code: 'REGENT_NODE_UNREACHABLE', message });

async function connected(t: TestContext) {
  const server = await ScriptedServer.start(t);
  const controller = new AbortController();
  const { signal } = controller;
  return { server, controller, signal, connection: await open(server), listeners: () => getEventListeners(signal, 'abort').length };
}

test('an error of the SSH client fails the connection with its message', async (t) => {
  const connects = t.mock.method(ssh2.Client.prototype, 'connect');
  const opened = open(await ScriptedServer.start(t));
  connects.mock.calls[0]?.result?.emit('error', new Error('bad packet'));
  await fails(opened, /bad packet/);
});

test('a failed login rejects with its cause and leaves no socket open', async (t) => {
  const server = await ScriptedServer.start(t);
  const connects = t.mock.method(Socket.prototype, 'connect');
  server.endsLogins = true;
  await fails(open(server), /the connection ended/);
  await assert.rejects(open(server, 'SHA256:other'), { code: 'REGENT_HOST_KEY_CHANGED' });
  assert.deepEqual(
    connects.mock.calls.map(({ result }) => result?.destroyed),
    [true, true],
  );
});

test('the parts of a packet are sent in one write', async (t) => {
  const connects = t.mock.method(Socket.prototype, 'connect');
  const { server, connection, signal } = await connected(t);
  const socket = connects.mock.calls[0]?.result ?? assert.fail();
  server.handle = null;
  await setImmediate();
  const answer = connection.ask('/socket', 'x', signal);
  assert.ok(socket.writableLength > 0, 'nothing is sent before the end of the tick');
  assert.equal(await within('the answer', answer), null);
});

test('only the pinned host key is accepted, and another failure is not blamed on it', async (t) => {
  const { server, connection } = await connected(t);
  assert.equal((await open(server, connection.fingerprint)).isOpen, true);
  await assert.rejects(open(server, 'SHA256:other'), { code: 'REGENT_HOST_KEY_CHANGED' });
  server.refusesConnections = true;
  for (const pinned of [null, connection.fingerprint]) await fails(open(server, pinned), /no SSH connection/);
});

test('a closed connection notifies its listeners and refuses work', async (t) => {
  const { connection, signal } = await connected(t);
  const ends: string[] = [];
  connection.onClose((why) => ends.push(why));
  connection.close();
  await until('the close', () => ends.length === 1);
  assert.equal(connection.isOpen, false);
  await fails(connection.run('x', { signal }), /Not connected/);
  await fails(connection.ask('/socket', 'x', signal), /Not connected/);
  connection.follow('x', assert.fail, (why) => ends.push(why));
  assert.equal(ends[1], 'Not connected');
});

test('closing a connection fails its commands without a keepalive timeout, although the peer is dead', async (t) => {
  const connects = t.mock.method(Socket.prototype, 'connect');
  t.mock.timers.enable({ apis: ['setInterval'] });
  const { connection, signal } = await connected(t);
  // Nothing arrives any more, not even the peer's close.
  t.mock.method(connects.mock.calls[0]?.result ?? assert.fail(), 'push', () => false);
  const result = connection.run('x', { signal });
  connection.close();
  await fails(result, /did not finish/);
});

test('a command gets its input, and returns both outputs and its exit code', async (t) => {
  const { server, connection, signal, listeners } = await connected(t);
  server.handle = (channel, command) => {
    let input = '';
    channel.on('data', (chunk: Buffer) => (input += String(chunk))).on('end', () => exit(channel, 3, input, command));
  };
  const result = await within('the result', connection.run('command', { stdin: 'input', signal }));
  assert.deepEqual([result, listeners()], [{ exitCode: 3, stdout: 'input', stderr: 'command' }, 0]);
});

test('a refused channel fails a command, a stream or a log, and means that nothing listens at a socket', async (t) => {
  const { server, connection, signal, listeners } = await connected(t);
  server.handle = null;
  await fails(connection.run('x', { signal }), /Unable to exec/);
  await assert.rejects(connection.exec('x'), /Unable to exec/);
  assert.match(await within('the end', new Promise<string>((ended) => connection.follow('x', assert.fail, ended))), /Unable to exec/);
  assert.deepEqual([await within('the answer', connection.ask('/socket', 'x', signal)), listeners()], [null, 0]);
});

test('the limit on output counts both streams together, and closes the channel', async (t) => {
  const { server, connection, signal } = await connected(t);
  server.handle = (channel) => void channel.write('x'.repeat(700_000), () => channel.stderr.write('x'.repeat(700_000)));
  await fails(connection.run('x', { signal }), /exceeds/);
  await until('the channel is closed', () => isClosed(server.channels[0]));
});

for (const kind of ['command', 'request'] as const) {
  const begin = ({ connection, signal }: Awaited<ReturnType<typeof connected>>): Promise<unknown> =>
    kind === 'command' ? connection.run('x', { signal }) : connection.ask('/socket', 'x', signal);

  test(`a cancelled ${kind} fails and closes its channel, and a later one opens none`, async (t) => {
    const context = await connected(t);
    const { server, controller, listeners } = context;
    let isRead = false;
    server.handle = (channel) => void channel.resume().on('end', () => (isRead = true));
    const work = begin(context);
    await until('the input is read', () => isRead);
    controller.abort();
    await fails(work, /cancelled/);
    await fails(begin(context), /cancelled/);
    await until('the channel is closed', () => isClosed(server.channels[0]));
    assert.deepEqual([server.channels.length, listeners()], [1, 0]);
  });

  test(`a ${kind} fails if the connection breaks`, async (t) => {
    const context = await connected(t);
    context.server.handle = (channel) => void channel.resume().on('end', () => context.server.cut());
    await fails(begin(context), /connection broke/);
  });
}

test('a request resolves with the first line, or with what came before the socket was closed', async (t) => {
  const { server, connection, signal, listeners } = await connected(t);
  const ask = (): Promise<string | null> => within('the answer', connection.ask('/socket', 'look', signal));
  server.handle = (channel, path) => void channel.on('data', (line: Buffer) => channel.write(`${path} ${String(line)}more`));
  assert.equal(await ask(), '/socket look');
  await until('the channel is closed', () => isClosed(server.channels[0]));
  server.handle = (channel) => void channel.resume().end('no newline');
  assert.equal(await ask(), 'no newline');
  server.handle = (channel) => void channel.resume().write('x'.repeat(20_000));
  assert.equal((await ask())?.length, 20_000);
  assert.equal(listeners(), 0);
});

test('a request that is cancelled before its channel opens is never sent', async (t) => {
  const { server, connection, controller, signal } = await connected(t);
  let received = '';
  server.handle = (channel) => void channel.on('data', (chunk: Buffer) => (received += String(chunk)));
  const answer = connection.ask('/socket', 'serve', signal);
  controller.abort();
  await fails(answer, /cancelled/);
  await until('the channel is closed', () => isClosed(server.channels[0]));
  assert.equal(received, '');
});

test('a command that is cancelled before its channel opens gets no input, and its channel is closed', async (t) => {
  const { server, connection, controller, signal } = await connected(t);
  let received = '';
  server.handle = (channel) => void channel.on('data', (chunk: Buffer) => (received += String(chunk)));
  const result = connection.run('x', { stdin: 'input', signal });
  controller.abort();
  await fails(result, /cancelled/);
  await until('the input or the close', () => received !== '' || isClosed(server.channels[0]));
  assert.equal(received, '');
});

test('a followed command reports its lines, also after it was throttled, and then its end', async (t) => {
  const { server, connection } = await connected(t);
  const lines: string[] = [];
  server.handle = (channel) => void channel.write(`${'x'.repeat(99)}\n`.repeat(170));
  const ended = new Promise<string>((resolve) => connection.follow('x', (line) => lines.push(line), resolve));
  await until('the first lines', () => lines.length === 170);
  exit(server.channels[0] ?? assert.fail(), 0, 'last\n');
  assert.deepEqual([await within('the end', ended), lines.at(-1)], ['the command ended', 'last']);
});

for (const isEarly of [true, false])
  test(`a followed command that is stopped ${isEarly ? 'before it starts' : 'at its first line'} is closed and reports no more`, async (t) => {
    const { server, connection, signal } = await connected(t);
    const reported: string[] = [];
    server.handle = (channel) => void channel.write('one\ntwo\n');
    const record = (text: string): void => (reported.push(text), following.stop());
    const following = connection.follow('x', record, record);
    if (isEarly) following.stop();
    await until('the channel is closed', () => isClosed(server.channels[0]));
    server.handle = null;
    // A round trip, after which the client has seen the close.
    await connection.ask('/socket', '', signal);
    assert.deepEqual(reported, isEarly ? [] : ['one']);
  });

test('many requests leave no listeners on their connection', async (t) => {
  const { server, connection, signal } = await connected(t);
  const warnings = t.mock.method(process, 'emitWarning', () => undefined);
  server.handle = null;
  for (let request = 0; request < 12; request += 1) await connection.ask('/socket', 'x', signal);
  assert.equal(warnings.mock.callCount(), 0);
});

test('a character that is split between two packets arrives intact', async (t) => {
  const { server, connection, signal } = await connected(t);
  const bytes = Buffer.from('笔记\n');
  server.handle = (channel, request) => {
    const isSocket = request === '/socket';
    for (const stream of isSocket ? [channel] : [channel.stderr, channel]) stream.write(bytes.subarray(0, 4));
    if (isSocket) channel.write(bytes.subarray(4));
    else channel.stderr.write(bytes.subarray(4), () => channel.write(bytes.subarray(4), () => exit(channel, 0)));
  };
  const followed = new Promise<string>((resolve) => connection.follow('x', resolve, () => undefined));
  const results = Promise.all([connection.run('x', { signal }), connection.ask('/socket', 'x', signal), followed]);
  assert.deepEqual(await within('the output', results), [{ exitCode: 0, stdout: '笔记\n', stderr: '笔记\n' }, '笔记', '笔记']);
});

test('a followed command is paused for a second per 16 KiB, and its backlog is discarded when it is stopped', async (t) => {
  const { server, connection, signal } = await connected(t);
  const pauses = holdTimers(t, (delayMs) => delayMs === 1_000);
  let isReleased = false;
  const execs = t.mock.method(ssh2.Client.prototype, 'exec');
  execs.mock.mockImplementationOnce(function (this: Client, command: string, opened: ClientCallback) {
    return this.exec(command, (error, stream) =>
      opened(
        error,
        stream.on('close', () => (isReleased = true)),
      ),
    );
  } as Client['exec']);
  let lines = 0;
  const following = connection.follow('x', () => (lines += 1), assert.fail);
  const channel = await until('the command starts', () => server.channels[0]);
  server.handle = null;
  /** Sends lines of 8 KiB, and waits for a round trip. */
  async function send(count: number): Promise<readonly number[]> {
    for (let line = 0; line < count; line += 1) await new Promise((resolve) => channel.write(`${'x'.repeat(8_191)}\n`, resolve));
    await connection.ask('/socket', '', signal);
    return [lines, pauses.size];
  }
  assert.deepEqual(
    [await send(1), await send(9)],
    [
      [1, 0],
      [2, 1],
    ],
  );
  [...pauses][0]?.();
  assert.deepEqual(await send(0), [4, 1]);
  following.stop();
  await until('the channel is released', () => isReleased);
  assert.deepEqual([lines, pauses.size], [4, 1]);
});

test('a silent peer is dropped after 8 s, or later while timeouts are stretched', async (t) => {
  const { port } = await ScriptedServer.start(t);
  const connects = t.mock.method(Socket.prototype, 'connect');
  t.mock.timers.enable({ apis: ['setInterval'] });
  t.after(() => stretchAdapterTimeouts(undefined));
  const options = { host: '127.0.0.1', port, username: 'root', privateKeys: [keyPair.privateKey], fingerprint: null };
  // No response can arrive while this synchronous code runs.
  const isDroppedAfter = (seconds: number) => {
    for (let k = 0; k < seconds; k += 1) t.mock.timers.tick(1_000);
    return connects.mock.calls.at(-1).result.destroyed;
  };
  await connect(options);
  assert.deepEqual([7, 1].map(isDroppedAfter), [false, true]);
  stretchAdapterTimeouts((ms) => 10 * ms);
  await connect(options);
  assert.deepEqual([61, 1].map(isDroppedAfter), [false, true]);
});
