/** The proxy in this process, so that a test can change the route at an exact point of a request. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { test, type TestContext } from 'node:test';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { leaseProofPath } from '../../../src/domain/jupyter/lease-proof.ts';
import { Proxy, type ProxyOptions } from '../../../src/gateway/proxy.ts';
import { until, within } from '../../support/deadline.ts';
import { listening } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { holdTimers } from '../virtual-timers.ts';

const get = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
const put = (length: number, body: string): string => `PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n${body}`;
const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n';
const handshake = `GET / HTTP/1.1\r\nHost: x\r\n${upgrade}Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n\r\n`;
/** More than the gateway buffers before it contacts Jupyter. */
const largeBody = 'x'.repeat(200_000);
const bodyOf = async ({ request }: { readonly request: IncomingMessage }): Promise<string> =>
  (await within('the body arrives', request.toArray())).join('');

class Peer {
  readonly socket: Socket;
  text = '';

  constructor(socket: Socket) {
    this.socket = socket.on('data', (chunk: Buffer) => (this.text += chunk.toString('latin1'))).on('error', () => undefined);
  }

  receives(pattern: RegExp): Promise<unknown> {
    return until(`${String(pattern)} arrives`, () => pattern.test(this.text));
  }

  closes(): Promise<unknown> {
    return until('the connection ends', () => this.socket.destroyed || this.socket.readableEnded);
  }
}

async function proxied(t: TestContext, options: Partial<ProxyOptions> = {}) {
  const requests: { readonly request: IncomingMessage; readonly response: ServerResponse }[] = [];
  const tunnels: Peer[] = [];
  const sockets: Socket[] = [];
  const jupyter = createServer((request, response) => requests.push({ request: request.on('error', () => undefined), response }));
  jupyter.on('connection', (socket) => sockets.push(socket));
  jupyter.on('upgrade', ({ socket }) => {
    tunnels.push(new Peer(socket));
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${upgrade}\r\ngreeting`);
  });
  const open = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(jupyter) };
  const state: { route: JupyterRoute } = { route: open };
  const proxy = new Proxy({
    waitMs: 600_000,
    maxWaiting: 1,
    idleMs: 600_000,
    connections: { maxPerAddress: 100, maxTotal: 100 },
    tls: null,
    origins: [],
    isTrustedProxy: () => false,
    isFailsafe: () => false,
    route: () => state.route,
    ...options,
  });
  const port = await listening(proxy.server);
  /** The gateway's side of each client's connection. */
  const accepted: Socket[] = [];
  proxy.server.on('connection', (socket: Socket) => accepted.push(socket));
  const move = (route: JupyterRoute): void => ((state.route = route), proxy.moved());
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    for (const server of [jupyter, proxy.server]) server.close();
    // Releases waiting requests, whose timers would outlive the test.
    move({ ...open, epoch: 99 });
  });
  function send(text: string, allowHalfOpen = false): Peer {
    const client = new Peer(connect({ port, host: '127.0.0.1', allowHalfOpen }));
    sockets.push(client.socket);
    client.socket.write(text);
    return client;
  }
  const next = () => until('a request reaches Jupyter', () => requests.shift());
  return { proxy, jupyter, open, state, requests, tunnels, accepted, move, send, next };
}

test('an error on the connection of a waiting handshake closes only that connection', async (t) => {
  const { proxy, accepted, move, send } = await proxied(t);
  move({ epoch: 2, container: null });
  const client = send(handshake);
  await until('it waits', () => proxy.waiting === 1);
  accepted[0]?.emit('error', new Error('reset'));
  await client.closes();
});

test('responses are counted by class, probes are answered by the gateway, and connections to Jupyter are reused', async (t) => {
  const { proxy, open, move, send, next } = await proxied(t);
  for (const epoch of [1, 2]) {
    const sockets = new Set<Socket>();
    for (const status of [200, 404]) {
      const client = send(get);
      const { request, response } = await next();
      sockets.add(request.socket);
      response.writeHead(status).end('done');
      await client.receives(/done/);
    }
    assert.equal(sockets.size, 1);
    move({ ...open, epoch: epoch + 1 });
    await until('the idle connection is closed', () => [...sockets].every(({ destroyed }) => destroyed));
  }
  await send(get.replace('/', '/.regent/health')).receives(/application\/json[^]*"epoch":3,"container":"a","state":"open","waiting":0/);
  move({ epoch: 4, container: null });
  await send(get.replace('/', '/.regent/ready?x')).receives(/ 503 [^]*no_route/);
  assert.deepEqual(proxy.responses, { '2xx': 2, '3xx': 0, '4xx': 2, '5xx': 0 });
});

test('a request waits for a route while there is room, and is dropped if its client has left', async (t) => {
  const { proxy, open, requests, move, send, next } = await proxied(t);
  move({ epoch: 2, container: null });
  const left = send(get.replace('/', '/left'));
  await until('it waits', () => proxy.waiting === 1);
  await send(put(400_000, largeBody)).receives(/ 503 [^]*connection: close/i);
  left.socket.destroy();
  await until('both have left', () => proxy.connections === 0);
  move({ ...open, epoch: 3 });
  const client = send(get);
  const { request, response } = await next();
  response.end('done');
  await client.receives(/done/);
  assert.deepEqual([request.url, requests, proxy.waiting], ['/', [], 0]);
});

test('a body reaches Jupyter intact, with or without a length, and a small one only when it is complete', async (t) => {
  const { proxy, requests, send, next } = await proxied(t);
  const chunked = 'DELETE / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n';
  for (const [first, rest] of [
    [put(4, 'ab'), 'cd'],
    [chunked, '2\r\ncd\r\n0\r\n\r\n'],
  ] as const) {
    const begun = once(proxy.server, 'request');
    const client = send(first);
    await begun;
    const overtaking = send(get);
    (await next()).response.end('first');
    await overtaking.receives(/first/);
    assert.deepEqual(requests, []);
    client.socket.write(rest);
    assert.equal(await bodyOf(await next()), 'abcd');
  }
});

test('a request that Jupyter drops is repeated only if it is safe and has no body', async (t) => {
  const { send, next } = await proxied(t);
  for (const repeatable of [get, put(0, '').replace('PUT', 'GET')]) {
    const client = send(repeatable);
    (await next()).request.socket.destroy();
    (await next()).response.end('second');
    await client.receives(/second/);
  }
  for (const other of [put(0, ''), put(1, 'x').replace('PUT', 'GET')]) {
    const client = send(other);
    (await next()).request.socket.destroy();
    await client.receives(/ 502 /);
  }
});

test('a save that could not be sent goes to the next Jupyter, or fails at its deadline', async (t) => {
  const refusing = { epoch: 2, container: 'a', address: '127.0.0.1', port: await freePort() };
  const impatient = await proxied(t, { waitMs: 50 });
  impatient.move(refusing);
  await impatient.send(put(1, 'x')).receives(/ 502 /);

  let asked = 0;
  const patient = await proxied(t, { route: (): JupyterRoute => ((asked += 1) < 4 ? refusing : { ...patient.open, epoch: 3 }) });
  patient.send(put(1, 'x'));
  assert.equal(await bodyOf(await patient.next()), 'x');
});

test('a drain waits for a save and a begun download, holds other requests, and keeps WebSockets', async (t) => {
  const { proxy, open, tunnels, move, send, next } = await proxied(t);
  const socket = send(handshake);
  await socket.receives(/greeting/);
  const save = send(put(1, 'x'));
  const saving = await next();
  const download = send(get);
  const downloading = await next();
  downloading.response.write('begun');
  await download.receives(/begun/);
  const read = send(get);
  await next();
  let isDrained = false;
  void proxy.drain().then(() => (isDrained = true));
  await until('the read waits', () => proxy.waiting === 1);
  saving.response.end('saved');
  await save.receives(/saved/);
  socket.socket.write('still open');
  await tunnels[0]?.receives(/still open/);
  assert.equal(isDrained, false);
  downloading.response.end('ended');
  await download.receives(/ended/);
  await until('the drain ends', () => isDrained);
  move({ ...open, epoch: 2 });
  (await next()).response.end('read');
  await Promise.all([read.receives(/read/), socket.closes(), tunnels[0]?.closes()]);
});

test('a request is aborted on one side when the other side disconnects', async (t) => {
  const { send, next } = await proxied(t);
  const leaving = send(get);
  const { request } = await next();
  leaving.socket.destroy();
  await until("Jupyter's connection is closed", () => request.socket.destroyed);

  const client = send(get);
  const { response } = await next();
  response.write('half');
  await client.receives(/half/);
  response.destroy();
  await client.closes();
  assert.match(client.text, /half\r\n$/);
});

test('an upload ends with its epoch, whether or not the gateway was notified or Jupyter has answered', async (t) => {
  for (const isNotified of [true, false]) {
    const { state, move, send, next } = await proxied(t);
    const client = send(put(400_000, largeBody));
    const { request, response } = await next();
    let received = 0;
    request.on('data', (chunk: Buffer) => (received += chunk.length));
    await until('the first part arrives', () => received === largeBody.length);
    if (isNotified) {
      response.end('early');
      await client.receives(/early/);
      move({ epoch: 2, container: null });
    } else {
      state.route = { epoch: 2, container: null };
      client.socket.write('late');
    }
    await Promise.all([client.closes(), until("Jupyter's connection is closed", () => request.socket.destroyed)]);
    assert.equal(received, largeBody.length);
  }
});

test('a WebSocket passes early bytes in both directions, and either side closes it', async (t) => {
  const { tunnels, send } = await proxied(t);
  for (const end of ['client closes', 'client resets', 'Jupyter closes', 'Jupyter resets']) {
    const client = send(`${handshake}early`);
    await client.receives(/ 101 [^]*greeting$/);
    const tunnel = tunnels.pop() ?? assert.fail();
    await tunnel.receives(/^early$/);
    tunnel.socket.write('reply');
    await client.receives(/reply$/);
    const [ending, other] = end.startsWith('client') ? [client, tunnel] : [tunnel, client];
    if (end.endsWith('resets')) ending.socket.resetAndDestroy();
    else ending.socket.destroy();
    await other.closes();
  }
});

test('a WebSocket delivers all that arrived before its client left, although Jupyter reads slowly and keeps writing', async (t) => {
  const { accepted, tunnels, send } = await proxied(t);
  for (const leave of ['destroy', 'resetAndDestroy'] as const) {
    const client = send(handshake);
    await client.receives(/greeting$/);
    const [tunnel, gatewaySide] = [tunnels.pop() ?? assert.fail(), accepted.pop() ?? assert.fail()];
    tunnel.socket.pause();
    let sent = 0;
    const write = (text: string): Promise<unknown> =>
      new Promise((resolve) => client.socket.write(text, () => resolve((sent += text.length))));
    // Fills the buffers towards Jupyter, until the gateway stops reading.
    while (gatewaySide.readableLength === 0) {
      await write('x'.repeat(20_000));
      await until('the gateway has read it', () => gatewaySide.bytesRead === handshake.length + sent, 10_000, 1);
    }
    await write('last');
    client.socket[leave]();
    await once(client.socket, 'close');
    for (const output of ['one', 'two', 'three']) {
      const before = gatewaySide.bytesWritten;
      tunnel.socket.write(output);
      await until('the output is handled', () => gatewaySide.destroyed || gatewaySide.bytesWritten > before);
    }
    tunnel.socket.resume();
    await tunnel.closes();
    assert.deepEqual([tunnel.text.length, tunnel.text.slice(-4)], [sent, 'last'], leave);
  }
});

test('a refused handshake and an invalid response are answered, and the handshake ends its connection', async (t) => {
  const { jupyter, send, next } = await proxied(t);
  const client = send(get);
  const { socket } = (await next()).request;
  socket.write('HTTP/1.1 099 Odd\r\nContent-Length: 9\r\n\r\n');
  await client.receives(/ 502 [^]*invalid HTTP response/);
  await until("Jupyter's connection is closed", () => socket.destroyed);
  jupyter.removeAllListeners('upgrade');
  const refused = send(handshake);
  (await next()).response.writeHead(403).end();
  await refused.closes();
  assert.match(refused.text, / 403 [^]*Connection: close/);
});

test('a login is redirected only if Jupyter accepts the token', async (t) => {
  const { send, next } = await proxied(t);
  for (const [status, expected] of [
    [302, / 200 [^]*url=\/lab"/],
    [403, / 403 [^]*own page/],
  ] as const) {
    const client = send('GET /lab?token=t HTTP/1.1\r\nHost: x\r\nAccept: text/html\r\n\r\n');
    const { request, response } = await next();
    response.writeHead(status).write('own page');
    await client.receives(expected);
    if (status === 302) await until('the unread page is dropped', () => request.socket.destroyed);
  }
});

test('in failsafe mode, a new connection carries a request only after the routed container has proved its lease', async (t) => {
  const { send, next } = await proxied(t, { isFailsafe: () => true });
  send(put(1, 'x'));
  for (const container of ['other', 'a']) {
    const { request, response } = await next();
    assert.equal(request.url, leaseProofPath);
    response.end(JSON.stringify({ container, remainingMs: 1_000 }));
  }
  assert.equal((await next()).request.method, 'PUT');
});

test('a status line with a control character is answered with 502', async (t) => {
  const { send, next } = await proxied(t);
  const client = send(get);
  (await next()).request.socket.write('HTTP/1.1 200 O\u0001K\r\nContent-Length: 0\r\n\r\n');
  await client.receives(/^HTTP\/1.1 502 Bad Gateway[^]*invalid HTTP response/);
});

test('the idle timeout closes a connection that waits for its client, and starts again for one that waits for Jupyter', async (t) => {
  const { accepted, send, next } = await proxied(t);
  const client = send(get);
  const { response } = await next();
  const socket = accepted[0]?.setTimeout(1) ?? assert.fail();
  await until('the timeout starts again', () => socket.timeout === 600_000);
  response.end('done');
  await client.receives(/done/);
  socket.setTimeout(1);
  await client.closes();
});

test('a WebSocket has no idle timeout, and is released when Jupyter closes it even if its client does not', async (t) => {
  const { proxy, accepted, tunnels, move, send } = await proxied(t);
  await send(handshake, true).receives(/greeting/);
  const socket = accepted[0] ?? assert.fail();
  assert.equal(socket.timeout, 0);
  tunnels[0]?.socket.end();
  await until('it is closed', () => proxy.connections === 0);
  const destroy = t.mock.method(socket, 'destroy');
  move({ epoch: 2, container: null });
  assert.equal(destroy.mock.callCount(), 0);
});

test('garbage after a request gets a 400, unless the response is in progress', async (t) => {
  const { send, next } = await proxied(t);
  for (const stage of ['not begun', 'begun', 'finished']) {
    const client = send(get);
    const { response } = await next();
    if (stage !== 'not begun') {
      response[stage === 'begun' ? 'write' : 'end']('body');
      await client.receives(/body/);
    }
    client.socket.write('\0garbage');
    await client.closes();
    assert.equal(client.text.includes(' 400 '), stage !== 'begun', stage);
  }
});

test('a refused client may keep sending for a while, and a broken connection gets no response', async (t) => {
  const { proxy } = await proxied(t);
  const fail = (socket: PassThrough, ...codes: readonly string[]): readonly boolean[] => {
    for (const code of codes) proxy.server.emit('clientError', { code }, socket);
    return [socket.readableLength > 0, socket.destroyed];
  };
  assert.deepEqual(fail(new PassThrough(), 'HPE_INVALID_METHOD', 'HPE_INVALID_METHOD'), [true, false]);
  assert.deepEqual(fail(new PassThrough(), 'ECONNRESET'), [false, true]);
  assert.deepEqual(fail(new PassThrough().end(), 'HPE_INVALID_METHOD'), [false, true]);
});

test('no deadline runs once a request has a route and a connection', async (t) => {
  const deadlines = holdTimers(t, (delayMs) => delayMs >= 1_000);
  for (const isFailsafe of [false, true]) {
    const { proxy, open, move, send, next } = await proxied(t, { isFailsafe: () => isFailsafe });
    move({ epoch: 2, container: null });
    send(put(1, 'x'));
    await until('it waits', () => proxy.waiting === 1);
    move({ ...open, epoch: 3 });
    await next();
    assert.equal(deadlines.size, 0);
    move({ epoch: 4, container: null });
  }
});

test('a refused connection is retried after a pause under the same route, and at once under the next', async (t) => {
  const timers = holdTimers(t, (delayMs) => delayMs === 25 || delayMs === 1_000);
  const warnings = t.mock.method(process, 'emitWarning', () => undefined);
  const { open, move, send, next } = await proxied(t);
  move({ ...open, epoch: 2, port: await freePort() });
  const connects = t.mock.method(Socket.prototype, 'connect');
  const client = send(get);
  for (let attempt = 1; attempt <= 12; attempt += 1) {
    await until('the attempt fails', () => connects.mock.calls[attempt]?.result?.closed);
    assert.equal(timers.size, 1);
    if (attempt === 12) move({ ...open, epoch: 3 });
    [...timers][0]?.();
  }
  await next();
  move({ ...open, epoch: 4 });
  (await next()).response.end('done');
  await client.receives(/done/);
  assert.equal(warnings.mock.callCount(), 0, 'no listeners pile up');
});

test('a request is not sent if its route ends while the gateway connects', async (t) => {
  let reads = 0;
  const context = await proxied(t, { route: (): JupyterRoute => ((reads += 1) === 1 ? context.open : { epoch: 2, container: null }) });
  context.send(put(0, ''));
  await until('it waits for the next route', () => context.proxy.waiting === 1);
  assert.deepEqual(context.requests, []);
});

test('a WebSocket that Jupyter accepts after its route has ended is closed on both sides', async (t) => {
  const { jupyter, state, tunnels, send } = await proxied(t);
  jupyter.on('upgrade', () => (state.route = { epoch: 2, container: null }));
  const client = send(handshake);
  await client.closes();
  await (tunnels[0] ?? assert.fail()).closes();
  assert.equal(client.text, '');
});

test('a full gateway keeps an upload that has made progress, and evicts the client that has been idle longest', async (t) => {
  const { proxy, send, next } = await proxied(t, { connections: { maxPerAddress: 2, maxTotal: 2 } });
  const upload = send(put(400_000, largeBody));
  const body = (await next()).request.setEncoding('utf8');
  let received = '';
  body.on('data', (text: string) => (received += text));
  await until('the first part arrives', () => received === largeBody);
  const idle = send('');
  await until('it is admitted', () => proxy.connections === 2);
  upload.socket.write('more');
  await until('more arrives', () => received.endsWith('more'));
  send('');
  await idle.closes();
});

test('an unanswered upload gets a 502 when its route ends', async (t) => {
  const { move, send, next } = await proxied(t);
  const client = send(put(400_000, largeBody));
  let received = 0;
  (await next()).request.on('data', (chunk: Buffer) => (received += chunk.length));
  await until('the first part arrives', () => received === largeBody.length);
  move({ epoch: 2, container: null });
  await client.receives(/ 502 /);
});
