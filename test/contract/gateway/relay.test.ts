import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { startRelay } from '../../../src/gateway/relay.ts';
import { takePath } from '#inspector/take-path.ts';
import { freePort } from '../../../src/local/preconditions.ts';

/** Answers each connection with a name and what it is told; one that hangs answers nothing. */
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

test('the address leads to whichever daemon took the path last, also while the one before is frozen', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-relay-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'inspector.sock');
  const port = await freePort('127.0.0.1');
  const relay = startRelay({ address: '127.0.0.1', port, path, log: () => undefined });
  t.after(() => relay.close());
  const ask = async (words: string): Promise<string> => {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    socket.end(words);
    return text(socket);
  };
  assert.equal(await ask('too early'), '');

  const first = await daemon(t, path, 'first', true);
  const waiting = connect({ port, host: '127.0.0.1' }).on('error', () => undefined);
  await new Promise((resolve) => first.once('connection', resolve));
  const dropped = new Promise((resolve) => waiting.once('close', resolve));
  await daemon(t, path, 'second');
  await dropped;
  assert.equal(await ask('hello'), 'second: hello');

  first.close();
  assert.equal(await ask('still'), 'second: still', 'who ends later takes nothing away');
});
