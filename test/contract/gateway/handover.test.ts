import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { listenForHandover, prepareRetirement } from '../../../src/gateway/handover.ts';
import { within } from '../../support/deadline.ts';
import { useVirtualTimers } from '../virtual-timers.ts';

const [present, absent] = [import.meta.filename, `${import.meta.filename}.absent`];

function listen(context: TestContext, server: Server, port: number, file: string | undefined): Promise<number> {
  context.after(() => server.close().closeAllConnections());
  const listening = new Promise<number>((resolve, reject) =>
    listenForHandover(server.on('error', reject), { host: '127.0.0.1', port }, file, () => resolve((server.address() as AddressInfo).port)),
  );
  return within('the server listens', listening);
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

/** A server with one open request on a keep-alive connection, which begins to retire in virtual time. */
async function retiring(context: TestContext) {
  const server = createServer();
  const retire = prepareRetirement(server);
  const client = connect(await listen(context, server, 0, undefined), '127.0.0.1').on('error', () => undefined);
  context.after(() => client.destroy());
  const request = async (): Promise<ServerResponse> => {
    client.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    return ((await once(server, 'request')) as [unknown, ServerResponse])[1];
  };
  const respond = async (response: ServerResponse): Promise<string> => {
    const received = once(client, 'data');
    await once(response.end(), 'close');
    return String(await received);
  };
  assert.match(await respond(await request()), /Connection: keep-alive/);
  const open = await request();
  const pass = useVirtualTimers(context);
  const state = { isRetired: false };
  void retire().then(() => (state.isRetired = true));
  return { open, request, respond, pass, state };
}

test('an idle connection gets two seconds after the last response', async (context) => {
  const { open, respond, pass, state } = await retiring(context);
  await pass(3_000);
  await respond(open);
  await pass(1_950);
  assert.equal(state.isRetired, false);
  await pass(100);
  assert.equal(state.isRetired, true);
});

test('a request during the grace period is finished, and closes its connection', async (context) => {
  const { open, request, respond, pass, state } = await retiring(context);
  await respond(open);
  await pass(1_000);
  const late = await request();
  await pass(3_000);
  assert.equal(state.isRetired, false);
  assert.match(await respond(late), /Connection: close/);
});

test('a request that never finishes delays the retirement by 30 seconds', async (context) => {
  const { pass, state } = await retiring(context);
  await pass(30_000);
  assert.equal(state.isRetired, false);
  await pass(2_050);
  assert.equal(state.isRetired, true);
});
