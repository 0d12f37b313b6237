/** Downloads from a server and through a proxy that close their connections. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync, statSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, test, type TestContext } from 'node:test';
import { download } from '../../../../src/modes/servers/workstation/download.ts';

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
});

/** Resolves to the address of a server that answers the first bytes of each connection. */
async function serve(t: TestContext, answer: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => socket.once('data', () => answer(socket)).on('error', () => undefined));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a download is complete if the server closes its connection while the disk is behind', async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-download-'));
  const file = join(folder.path, 'package');
  let size = 0;
  const address = await serve(t, (socket) =>
    socket.end(`HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${size}\r\n\r\n${'x'.repeat(size)}`),
  );
  for (size = 2 ** 16; size <= 2 ** 20; size += 2 ** 16) {
    await download(new URL(`http://${address}/`), file, () => undefined);
    assert.equal(statSync(file).size, size);
  }
});

test('a proxy that hangs up fails the download, and is not called again', async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-download-'));
  let connections = 0;
  const address = await serve(t, (socket) => socket.end(++connections < 10 ? '' : 'HTTP/1.1 503 Too Many Connections\r\n\r\n'));
  process.env['https_proxy'] = `http://${address}`;
  await assert.rejects(
    download(new URL(`https://${address}/`), join(folder.path, 'package'), () => undefined),
    /cannot download/,
  );
  assert.equal(connections, 1);
});
