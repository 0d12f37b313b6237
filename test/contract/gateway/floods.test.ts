/** Tests that clients which hold connections without making progress neither lock out others nor interrupt long transfers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { Proxy } from '../../../src/gateway/proxy.ts';
import { listening } from '../servers.ts';
import { until, within } from '../../support/deadline.ts';
import { ask, Upstream } from './fixtures.ts';

const many = 400;
const limits = { maxPerAddress: 50, maxTotal: 100 };

describe('the gateway with stalled clients', () => {
  let jupyter: Upstream;
  const proxies: Proxy[] = [];
  /** Runs the proxy in this process, to avoid the load of a second one during a flood. */
  const gateway = async (idleMs = 60_000, target = jupyter): Promise<{ readonly port: number }> => {
    const proxy = new Proxy({
      isFailsafe: () => false,
      waitMs: 5_000,
      maxWaiting: 100,
      idleMs,
      connections: limits,
      tls: null,
      origins: [],
      isTrustedProxy: () => false,
      route: () => target.under(1),
    });
    proxies.push(proxy);
    return { port: await listening(proxy.server) };
  };
  before(async () => {
    jupyter = await Upstream.start('jupyter', (incoming, outgoing) => {
      if (incoming.url === '/endless') {
        const timer = setInterval(() => outgoing.write('more '), 20);
        outgoing.on('close', () => clearInterval(timer));
        return;
      }
      if (incoming.url === '/slow') return void setTimeout(() => outgoing.end('at last'), 1_500);
      let length = 0;
      incoming.on('data', (chunk: Buffer) => (length += chunk.length)).on('end', () => outgoing.end(String(length)));
    });
  });
  after(() => {
    jupyter.close();
    for (const { server } of proxies) {
      server.close();
      server.closeAllConnections();
    }
  });

  const open = async (port: number, path: string): Promise<WebSocket> => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`);
    socket.on('error', () => undefined);
    await within('the WebSocket opens', once(socket, 'open'));
    return socket;
  };
  const echoes = async (socket: WebSocket): Promise<void> => {
    const answered = once(socket, 'message');
    socket.send('hello');
    await within('the WebSocket answers', answered);
  };

  for (const [what, bytes] of [
    ['idle connections that request another protocol', 'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n'],
    ['incomplete bodies', 'POST /slow-body HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nb'],
    ['incomplete headers', 'GET / HTTP/1.1\r\nHost: x\r\nX-'],
  ] as const) {
    test(`${what}, at eight times the limit: others are served, even from the same address, and open transfers continue`, async () => {
      const one = await gateway();
      const kernel = await open(one.port, '/kernel');
      const upload = request({ host: '127.0.0.1', port: one.port, path: '/upload', method: 'POST', agent: false }).on(
        'error',
        () => undefined,
      );
      upload.write(Buffer.alloc(300_000));
      const writing = setInterval(() => upload.write('x'.repeat(1_000)), 20);
      let isDownloading = true;
      let downloaded = 0;
      const download = connect(one.port, '127.0.0.1').on('close', () => (isDownloading = false));
      download.on('error', () => undefined).on('data', (chunk) => (downloaded += chunk.length));
      download.write('GET /endless HTTP/1.1\r\nHost: x\r\n\r\n');
      await until('the download runs', () => downloaded > 0);

      const flood = new Set<Socket>();
      let left = 0;
      for (let k = 0; k < many; k += 1) {
        const socket = connect(one.port, '127.0.0.1', () => socket.write(bytes));
        flood.add(socket);
        socket
          .on('error', () => undefined)
          .on('close', () => (left += 1))
          .resume();
        if (k % 20 === 19) await until('they are connected', () => [...flood].every(({ connecting }) => !connecting));
      }
      await until('the connections are within the limit', () => many - left <= limits.maxPerAddress);
      assert.ok(!jupyter.link.received.includes('/slow-body'), 'incomplete bodies never reach Jupyter');
      for (const localAddress of ['127.0.0.1', '127.0.0.2']) {
        const { status, body } = await within('others are served', ask(one.port, '/', { method: 'POST', body: 'abc', localAddress }));
        assert.deepEqual([status, body], [200, '3']);
      }
      await echoes(await open(one.port, '/another-kernel'));
      await echoes(kernel);
      const before = downloaded;
      await until('the download continues', () => downloaded > before);
      assert.ok(isDownloading);
      clearInterval(writing);
      const answered = once(upload, 'response') as Promise<[{ statusCode?: number }]>;
      upload.end();
      assert.equal((await within('the upload succeeds', answered))[0].statusCode, 200);
      for (const socket of [...flood, download]) socket.destroy();
      kernel.terminate();
    });
  }

  test('an idle client is disconnected, but a slow one or one that waits for Jupyter is not', async () => {
    const one = await gateway(500);
    const ending = (bytes: string, trickle = ''): Promise<string> => {
      const socket = connect(one.port, '127.0.0.1').setEncoding('latin1');
      let answer = '';
      socket.on('error', () => undefined).on('data', (text: string) => (answer += text));
      socket.write(bytes);
      const timer = setInterval(() => trickle !== '' && socket.write(trickle), 100);
      return within(
        `its connection ends: ${bytes}`,
        new Promise((resolve) =>
          socket.on('close', () => {
            clearInterval(timer);
            resolve(answer);
          }),
        ),
      );
    };
    const kernel = await open(one.port, '/kernel');
    const upload = request({ host: '127.0.0.1', port: one.port, path: '/upload', method: 'POST', agent: false }).on(
      'error',
      () => undefined,
    );
    const uploaded = once(upload, 'response') as Promise<[{ statusCode?: number }]>;
    const writing = setInterval(() => upload.write('x'), 100);
    const slow = ask(one.port, '/slow');

    await ending('');
    await ending('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nb');
    assert.match(await ending('GET / HTTP/1.1\r\nHost: x\r\nX-Endless: ', 'x'), /^HTTP\/1\.1 408 /);

    assert.equal((await slow).body, 'at last');
    clearInterval(writing);
    upload.end();
    assert.equal((await within('the upload succeeds', uploaded))[0].statusCode, 200);
    await echoes(kernel);
    kernel.terminate();
  });

  test('a response that its client does not read is aborted', async () => {
    const large = await Upstream.start('large', (_, outgoing) => outgoing.end(Buffer.alloc(32 * 1024 * 1024)));
    try {
      const one = await gateway(500, large);
      const unread = connect(one.port, '127.0.0.1')
        .on('error', () => undefined)
        .pause();
      unread.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
      await until('the request is forwarded', () => large.link.connections === 1);
      await until('the response is aborted', () => large.link.connections === 0);
      unread.destroy();
    } finally {
      large.close();
    }
  });
});
