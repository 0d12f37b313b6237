import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { listenForHandover, prepareRetirement } from '../../../src/gateway/handover.ts';

const [present, absent] = [import.meta.filename, `${import.meta.filename}.absent`];

function listen(context: TestContext, server: Server, port: number, file: string | undefined): Promise<number> {
  context.after(() => server.close().closeAllConnections());
  return new Promise((resolve, reject) =>
    listenForHandover(server.on('error', reject), { host: '127.0.0.1', port }, file, () => resolve((server.address() as AddressInfo).port)),
  );
}

test('a port is not shared outside a handover', async (context) => {
  const port = await listen(context, createServer(), 0, absent);
  for (const file of [absent, undefined]) await assert.rejects(listen(context, createServer(), port, file), { code: 'EADDRINUSE' });
});

test('a retiring server finishes its open request, while its successor gets the new ones', async (context) => {
  const old = createServer();
  const retire = prepareRetirement(old);
  const port = await listen(context, old, 0, absent);
  const get = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}`)).text();
  const open = get();
  const [, response] = (await once(old, 'request')) as [unknown, ServerResponse];
  await listen(
    context,
    createServer((_, outgoing) => outgoing.end('new')),
    port,
    present,
  );
  const retired = retire().then(() => response.writableFinished);
  assert.deepEqual(await Promise.all([get(), get(), get()]), ['new', 'new', 'new']);
  response.end('old');
  assert.equal(await open, 'old');
  assert.equal(await retired, true);
});
