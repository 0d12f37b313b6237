/** Tests the gateway process against a private real etcd: which Jupyter it forwards to, and when it stops forwarding. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { TcpProxy, noEtcd, listening, TestEtcd, start } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { until, within } from '../../support/deadline.ts';
import { ask, Gateway, Upstream } from './fixtures.ts';
import { signer } from './signer.ts';

/** Pads the start of a body beyond the gateway's buffer, so that Jupyter receives it before the rest is sent. */
const padded = (text: string): string => text.padEnd(70_000, '.');
const closedRoute = (epoch: number) => ({ epoch, container: null });

describe('the gateway', { skip: noEtcd, concurrency: 4 }, () => {
  let etcd: TestEtcd;
  let a: Upstream;
  let b: Upstream;
  const gateways: Gateway[] = [];
  const links: TcpProxy[] = [];
  const upstreams: Upstream[] = [];
  const gateway = async (options: Parameters<typeof Gateway.start>[1] = {}): Promise<Gateway> => {
    const started = await Gateway.start(etcd, options);
    gateways.push(started);
    return started;
  };
  const upstream = async (...args: Parameters<typeof Upstream.start>): Promise<Upstream> => {
    const started = await Upstream.start(...args);
    upstreams.push(started);
    return started;
  };

  before(async () => {
    etcd = await TestEtcd.start();
    [a, b] = [await upstream('a'), await upstream('b')];
  });
  after(async () => {
    await Promise.all(gateways.map((one) => one.stop()));
    for (const one of [...upstreams, ...links]) one.close();
    await etcd.stop();
  });

  test('forwards requests unchanged to the routed Jupyter, and confirms the route under its lease', async () => {
    const one = await gateway();
    assert.deepEqual(await one.report(), { id: one.id, epoch: 0, state: 'closed' });
    await one.follow(a.under(1));
    const { status, body, headers } = await ask(one.port, '/lab?token=%20x', {
      method: 'POST',
      body: 'some body',
      headers: { 'x-mine': 'yes', connection: 'close' },
    });
    assert.equal(status, 200);
    const received = JSON.parse(body) as { name: string; method: string; url: string; body: string; headers: Record<string, string> };
    assert.equal(received.name, 'a');
    assert.deepEqual([received.method, received.url, received.body], ['POST', '/lab?token=%20x', 'some body']);
    assert.equal(received.headers['x-mine'], 'yes');
    assert.equal(received.headers['host'], `127.0.0.1:${one.port}`);
    assert.equal(received.headers['x-forwarded-for'], '127.0.0.1');
    assert.equal(headers['content-length'] ?? headers['transfer-encoding'], String(Buffer.byteLength(body)));
    const health = JSON.parse((await ask(one.port, '/.regent/health')).body) as unknown;
    assert.deepEqual(health, { epoch: 1, container: 'a', state: 'open', waiting: 0 });
  });

  test('sends no byte of a WebSocket or a partial body to the old Jupyter after confirming a closure', async () => {
    // This server responds to some requests before their bodies have arrived, as HTTP allows.
    const old = await upstream('old', (incoming, outgoing) => {
      if (incoming.url === '/early') outgoing.end('answered early');
      incoming.resume();
    });
    const one = await gateway({ waitMs: 300 });
    await one.follow(old.under(1));
    const socket = new WebSocket(`ws://127.0.0.1:${one.port}/kernel`);
    socket.on('error', () => undefined);
    await within('the WebSocket opens', once(socket, 'open'));
    socket.send('before');
    await within('the WebSocket answers', once(socket, 'message'));
    const half = (path: string, body: string): Socket => {
      const client = connect(one.port, '127.0.0.1')
        .on('error', () => undefined)
        .resume();
      client.write(`POST ${path} HTTP/1.1\r\nHost: x\r\n${body}`);
      return client;
    };
    const clients = [
      half('/half', `Content-Length: 100000\r\n\r\n${padded('begin-half')}`),
      half('/chunked', `Transfer-Encoding: chunked\r\n\r\n${(70_000).toString(16)}\r\n${padded('begin-chunked')}\r\n`),
      half('/early', `Content-Length: 100000\r\n\r\n${padded('begin-early')}`),
    ];
    await until('all bodies have begun to arrive', () =>
      ['begin-half', 'begin-chunked', 'begin-early'].every((text) => old.link.received.includes(text)),
    );
    await until('the early response arrives', () => (clients[2]?.bytesRead ?? 0) > 0);
    const idle = await ask(one.port, '/early');
    assert.equal(idle.body, 'answered early');

    await one.follow(closedRoute(2));
    // The closure is confirmed, so no further byte may reach the old Jupyter.
    const seen = old.link.received.length;
    const raw = (socket as unknown as { _socket: Socket | null })._socket;
    raw?.write('LATE');
    for (const client of clients) client.write('LATE');
    assert.equal((await ask(one.port, '/new?LATE')).status, 503);
    await until('every connection with the old Jupyter has ended', () => old.link.connections === 0, 1_000);
    assert.equal(old.link.received.length, seen);
    await until(
      "the clients' connections close",
      () => socket.readyState === WebSocket.CLOSED && clients.every((client) => client.closed || client.readableEnded || client.destroyed),
      1_000,
    );
    for (const client of clients) client.destroy();
  });

  test('queues requests, including bodies and WebSockets, until the next route opens', async () => {
    const one = await gateway({ waitMs: 5_000 });
    await one.follow(a.under(1));
    await one.follow(closedRoute(2));
    const socket = new WebSocket(`ws://127.0.0.1:${one.port}/kernel`);
    const waiting = [ask(one.port, '/get'), ask(one.port, '/post', { method: 'POST', body: 'x'.repeat(200_000) })];
    const opened = once(socket, 'open');
    await until(
      'all three wait',
      async () => (JSON.parse((await ask(one.port, '/.regent/health')).body) as { waiting: number }).waiting === 3,
    );
    await one.follow(b.under(3));
    for (const { status, body } of await Promise.all(waiting)) {
      assert.equal(status, 200);
      assert.equal((JSON.parse(body) as { name: string }).name, 'b');
    }
    await within('the WebSocket opens', opened);
    socket.send('hello');
    const [message] = (await within('the WebSocket answers', once(socket, 'message'))) as [Buffer];
    assert.equal(message.toString(), 'b heard hello');
    socket.terminate();
  });

  test('responds with 503 and Retry-After if a request waits too long or the queue is full', async () => {
    const waitMs = 2_000;
    const one = await gateway({ waitMs, maxWaiting: 2 });
    const beganMs = performance.now();
    let isOver = false;
    const both = Promise.all([ask(one.port, '/1'), ask(one.port, '/2')]).finally(() => (isOver = true));
    await until('two wait', async () => (JSON.parse((await ask(one.port, '/.regent/health')).body) as { waiting: number }).waiting === 2);
    const third = await ask(one.port, '/3');
    assert.ok(!isOver, 'a request beyond the queue limit is rejected immediately');
    for (const { status, headers } of [third, ...(await both)]) {
      assert.equal(status, 503);
      assert.equal(headers['retry-after'], '1');
    }
    assert.ok(performance.now() - beganMs >= waitMs - 10, 'the others waited until their deadline');
    const socket = connect(one.port, '127.0.0.1').setEncoding('utf8');
    socket.write('GET /kernel HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    const [text] = (await within('the WebSocket is refused', once(socket, 'data'))) as [string];
    assert.match(text, /^HTTP\/1.1 503 [^]*Retry-After: 1\r\n/);
    socket.destroy();
  });

  test('ignores an older epoch, an invalid value and a missing key', async () => {
    const one = await gateway();
    await one.follow(a.under(5));
    const names = async (): Promise<unknown> => (JSON.parse((await ask(one.port, '/')).body) as { name: unknown }).name;
    for (const value of [
      JSON.stringify(b.under(4)),
      JSON.stringify(closedRoute(3)),
      'rubbish',
      '{"epoch":9,"container":"b","address":"127.0.0.1","port":99999}',
      '{"epoch":9}',
      'null',
    ]) {
      await one.write(value);
      // The gateway sees changes in order, so once it has followed the later route below, it has seen this value too.
      assert.equal(await names(), 'a', value);
    }
    await etcd.client.delete(`/regent/${one.cluster}/exposure`);
    assert.equal(await names(), 'a');
    await one.follow(closedRoute(6));
    await one.follow(b.under(7));
    assert.equal(await names(), 'b');
    assert.ok(
      !one.program.output().includes('"epoch":4') &&
        !one.program.output().includes('"epoch":3') &&
        !one.program.output().includes('"epoch":9,'),
      one.program.output(),
    );
  });

  test('confirms the last epoch after a burst of route changes', async () => {
    const one = await gateway();
    for (let round = 0; round < 8; round += 1) {
      const last = (round + 1) * 30;
      await Promise.all(Array.from({ length: 30 }, (_, k) => one.expose(closedRoute(round * 30 + k + 1))));
      await one.expose(closedRoute(last));
      await one.confirmed(last, 'closed');
    }
  });

  test('closes without etcd before its lease can expire, and reopens when etcd returns', async () => {
    const own = await TestEtcd.start();
    try {
      const one = await Gateway.start(own, { waitMs: 100 });
      gateways.push(one);
      await one.follow(a.under(1));
      const killedMs = performance.now();
      await own.kill();
      assert.equal((await ask(one.port, '/still')).status, 200, 'a brief etcd outage has no effect');
      await until('the route closes', async () => (await ask(one.port, '/now')).status === 503, 3_000);
      // The lease expires by etcd's clock, so this bound holds however busy the machine is.
      assert.ok(performance.now() - killedMs < 3_000);
      await own.start();
      await until('it serves again', async () => (await ask(one.port, '/again')).status === 200, 8_000);
      await one.confirmed(1, 'open');
      await one.follow(closedRoute(2));
      assert.equal((await ask(one.port, '/')).status, 503);
    } finally {
      await own.stop();
    }
  });

  test('closes before its lease expires if it is silently partitioned from etcd', async () => {
    const link = await TcpProxy.to(Number(new URL(etcd.url).port));
    links.push(link);
    const old = await upstream('cut-off');
    const one = await gateway({ waitMs: 50, etcdUrl: `http://127.0.0.1:${link.port}` });
    await one.follow(old.under(1));
    const socket = new WebSocket(`ws://127.0.0.1:${one.port}/kernel`);
    socket.on('error', () => undefined);
    await within('the WebSocket opens', once(socket, 'open'));
    link.hold();
    const sent: { readonly k: number; readonly atMs: number }[] = [];
    let isGone = false;
    const load = (async () => {
      for (let k = 0; !isGone; k += 1) {
        sent.push({ k, atMs: performance.now() });
        if (socket.readyState === WebSocket.OPEN) socket.send(`ws-${k}-`);
        await ask(one.port, `/r-${k}-`).catch(() => undefined);
      }
    })();
    await until('its lease expires', async () => (await one.report()) === null, 8_000);
    const goneMs = performance.now();
    await until('a later request is sent', () => sent.some(({ atMs }) => atMs > goneMs));
    isGone = true;
    await load;
    const first = sent.find(({ atMs }) => atMs > goneMs - 5)?.k ?? 0;
    assert.ok(old.link.received.includes('/r-0-'), 'it served while its lease was valid');
    for (const { k } of sent.slice(first))
      assert.ok(
        !old.link.received.includes(`/r-${k}-`),
        `a request was forwarded ${(sent[k]?.atMs ?? 0) - goneMs} ms after the gateway's lease expired`,
      );
    await until('no connection outlasts a request for a proof', () => old.link.connections === 0);
    assert.notEqual(socket.readyState, WebSocket.OPEN);
    link.release();
    await until('it reports again', async () => (await one.report())?.state === 'open', 8_000);
  });

  test('forwards nothing when it resumes after a freeze longer than its lease', async () => {
    const old = await upstream('frozen');
    const one = await gateway({ waitMs: 50 });
    await one.follow(old.under(1));
    const socket = new WebSocket(`ws://127.0.0.1:${one.port}/kernel`);
    socket.on('error', () => undefined);
    await within('the WebSocket opens', once(socket, 'open'));
    const half = connect(one.port, '127.0.0.1').on('error', () => undefined);
    half.write(`POST /half HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n${padded('begin-half')}`);
    await until('its body has begun to arrive', () => old.link.received.includes('begin-half'));
    one.program.child.kill('SIGSTOP');
    try {
      await until('its lease expires', async () => (await one.report()) === null, 8_000);
      half.write('LATE-BODY');
      (socket as unknown as { _socket: Socket })._socket.write('LATE-SOCKET');
      const late = ask(one.port, '/LATE-REQUEST').catch(() => undefined);
      await one.expose(closedRoute(2));
      one.program.child.kill('SIGCONT');
      await one.confirmed(2, 'closed');
      await late;
    } finally {
      one.program.child.kill('SIGCONT');
    }
    await until('every connection with the old Jupyter has ended', () => old.link.connections === 0, 1_000);
    assert.ok(!old.link.received.includes('LATE'), old.link.received.slice(-300));
    half.destroy();
  });

  test('revokes its lease on SIGTERM, so that its report disappears immediately', async () => {
    const one = await gateway();
    await one.follow(a.under(1));
    one.program.child.kill('SIGTERM');
    assert.equal(await within('it exits', one.program.ended, 2_000), 0);
    assert.equal(await one.report(), null);
  });

  test('retries safe requests at the next Jupyter if one dies mid-request, and fails the others with 502', async () => {
    const dying = await upstream('dying', (incoming) => incoming.socket.destroy());
    const one = await gateway({ waitMs: 4_000 });
    await one.follow(dying.under(1));
    const get = ask(one.port, '/get');
    const post = await ask(one.port, '/post', { method: 'POST', body: 'once' });
    assert.equal(post.status, 502);
    await one.follow(closedRoute(2));
    await one.follow(b.under(3));
    const { status, body } = await get;
    assert.equal(status, 200);
    assert.equal((JSON.parse(body) as { name: string }).name, 'b');
  });

  test("aborts the client's connection if a response is truncated", async () => {
    const breaking = await upstream('breaking', (_, outgoing) => {
      outgoing.writeHead(200);
      outgoing.write('the first half');
      setImmediate(() => outgoing.destroy());
    });
    const one = await gateway();
    await one.follow(breaking.under(1));
    await assert.rejects(ask(one.port, '/'));
    const health = await ask(one.port, '/.regent/health');
    assert.equal(health.status, 200, 'the gateway is still running');
  });

  test('exits with 2 for invalid arguments, and with 3 if its address is in use', async () => {
    const run = async (...args: readonly string[]): Promise<readonly [number | string, string]> => {
      const program = start(process.execPath, ['src/gateway/main.ts', ...args]);
      return [await within('it exits', program.ended), program.output()];
    };
    const [status, output] = await run('--name', 'x');
    assert.equal(status, 2);
    assert.match(output, /^usage: gateway /);
    const needed = ['--name', 'x', '--etcd', etcd.url, '--signer', signer, '--pool', '127.0.0.0/8'];
    const taken = createServer();
    const port = await listening(taken);
    const [other, why] = await run(...needed, '--listen', `127.0.0.1:${port}`);
    assert.equal(other, 3, why);
    assert.match(why, new RegExp(`cannot listen at 127.0.0.1:${port}: `));
    taken.close();
    for (const wrong of [
      ['--wait-ms', 'long'],
      ['--max-waiting', '-1'],
      ['--signer', 'x'],
      ['--pool', 'everything'],
      ['--listen', 'localhost'],
      ['--listen', '127.0.0.1:0'],
      ['--unknown'],
    ]) {
      const [code, stderr] = await run(...needed, '--listen', `127.0.0.1:${await freePort()}`, ...wrong);
      assert.equal(code, 2, `${wrong.join(' ')}: ${stderr}`);
      assert.ok(stderr.includes(wrong[0] ?? ''), stderr);
    }
  });
});
