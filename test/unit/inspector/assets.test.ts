// @tags linux
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { serveAsset } from '#inspector/assets.ts';

/** Requests a file, and returns both ends before it is served. */
async function requestFile(t: TestContext, name: string) {
  const folder = mkdtempSync(join(tmpdir(), 'inspector-assets-'));
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => {
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  await once(server, 'listening');
  const client = get(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`);
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  return { path: join(folder, name), client, response, serve: () => serveAsset(folder, request, response) };
}

test('a file that cannot be opened ends the response, not the process', async (t) => {
  const { path, client, serve } = await requestFile(t, 'socket.js');
  // Not even root can open a socket.
  const socket = createServer().listen(path);
  t.after(() => socket.close());
  assert.ok(serve());
  await assert.rejects(once(client, 'response'), { code: 'ECONNRESET' });
});

test('a file is closed when the client disconnects during the download', { timeout: 30_000 }, async (t) => {
  const { path, client, response, serve } = await requestFile(t, 'large.js');
  writeFileSync(path, '');
  truncateSync(path, 256 * 1024 ** 2);
  const piped = once(response, 'pipe');
  assert.ok(serve());
  const [file] = (await piped) as [Readable];
  await once(client, 'response');
  client.destroy();
  await once(file, 'close');
  assert.equal(file.readableEnded, false);
});
