import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { startRelay } from '../../../src/gateway/relay.ts';
import { takePath } from '#inspector/take-path.ts';
import { freePort } from '../../../src/util/ports.ts';
import { until, within } from '../../support/deadline.ts';
import { listening } from '../servers.ts';

/** A fake daemon that sends its name and then echoes its input. With `hangs`, it sends nothing. */
async function daemon(t: TestContext, path: string, name: string, hangs = false): Promise<Server> {
  const open = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    open.add(socket.on('error', () => undefined));
    if (hangs) return;
    socket.write(`${name}: `);
    socket.pipe(socket);
  });
  await takePath(server, path);
  t.after(() => {
    server.close();
    for (const socket of open) socket.destroy();
  });
  return server;
}

function relayed(t: TestContext, port: number) {
  const folder = mkdtempSync(join(tmpdir(), 'regent-relay-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'inspector.sock');
  const logged: string[] = [];
  const relay = startRelay({ address: '127.0.0.1', port, path, log: (event) => void logged.push(event) });
  t.after(() => relay.close());
  return { relay, path, logged };
}

const accepted = async (server: Server): Promise<Socket> => ((await within('a connection', once(server, 'connection'))) as [Socket])[0];
const isListening = (port: number): Promise<boolean> => {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect').then(
    () => (socket.destroy(), true),
    () => false,
  );
};

test('the relay connects to the daemon that took the path last, even while the previous one is frozen', async (t) => {
  const port = await freePort('127.0.0.1');
  const { path } = relayed(t, port);
  const ask = async (message: string): Promise<string> => {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    socket.end(message);
    return within('the answer', text(socket));
  };
  assert.equal(await ask('too early'), '');

  const first = await daemon(t, path, 'first', true);
  const waiting = connect({ port, host: '127.0.0.1' }).on('error', () => undefined);
  await accepted(first);
  const dropped = new Promise((resolve) => waiting.once('close', resolve));
  await daemon(t, path, 'second');
  await within('the connection is dropped', dropped);
  assert.equal(await ask('hello'), 'second: hello');

  first.close();
  assert.equal(await ask('still'), 'second: still', 'closing the previous daemon does not remove the new socket');
});

test('a client can still send after the daemon has finished, and a change of mode does not disconnect it', async (t) => {
  const port = await freePort('127.0.0.1');
  const { path } = relayed(t, port);
  const server = await daemon(t, path, 'daemon', true);
  const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).resume();
  const inner = await accepted(server);
  chmodSync(path, 0o600);
  inner.end();
  await within('the end arrives', once(client, 'end'));
  client.end('late');
  assert.equal(await within('the rest arrives', text(inner)), 'late');
});

test('closing the relay frees its port, its connections and its watch', async (t) => {
  const watches = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'FSEventWrap').length;
  const port = await freePort('127.0.0.1');
  const { relay, path } = relayed(t, port);
  const server = await daemon(t, path, 'daemon', true);
  const client = connect(port, '127.0.0.1').resume();
  await accepted(server);
  assert.ok(watches() > 0);
  relay.close();
  assert.equal(await isListening(port), false);
  await until('the connection and the watch are closed', () => client.destroyed && watches() === 0);
});

test('a relay whose port is in use tries again after two seconds, unless it was closed', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  for (const isClosed of [false, true]) {
    const occupant = createServer();
    const port = await listening(occupant);
    const { relay, logged } = relayed(t, port);
    await setImmediate();
    occupant.close();
    assert.deepEqual(logged, ['the relay cannot listen; retrying']);
    if (isClosed) relay.close();
    t.mock.timers.tick(2_000);
    await setImmediate();
    assert.equal(await isListening(port), !isClosed);
  }
});
