/** Sends raw requests as browsers, scripts and proxies do, and checks that their end-to-end headers reach Jupyter unchanged. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { noEtcd, TestEtcd } from '../servers.ts';
import { until, within } from '../../support/deadline.ts';
import { ask, Gateway, Upstream } from './fixtures.ts';

describe('request headers through the gateway', { skip: noEtcd }, () => {
  let etcd: TestEtcd;
  let jupyter: Upstream;
  let gateway: Gateway;
  before(async () => {
    etcd = await TestEtcd.start();
    jupyter = await Upstream.start('jupyter', (incoming, outgoing) => {
      incoming.resume();
      outgoing.writeHead(200, [
        'Connection',
        'keep-alive, X-Of-One-Hop',
        'X-Of-One-Hop',
        'no',
        'X-Mine',
        'gr\u00fc\u00df',
        'X-Seen',
        JSON.stringify(incoming.headersDistinct).length.toString(),
      ]);
      outgoing.end(JSON.stringify({ version: incoming.httpVersion, headers: incoming.headersDistinct }));
    });
    gateway = await Gateway.start(etcd);
    await gateway.follow(jupyter.under(1));
  });
  after(async () => {
    await gateway.stop();
    jupyter.close();
    await etcd.stop();
  });

  /** Sends raw bytes, and resolves to everything received until the connection closes. */
  const raw = (bytes: string): Promise<string> =>
    within(
      'the connection ends',
      new Promise((resolve) => {
        let answer = '';
        const socket = connect(gateway.port, '127.0.0.1').setEncoding('latin1');
        socket.on('data', (text: string) => (answer += text));
        socket.on('error', () => undefined);
        socket.on('close', () => resolve(answer));
        socket.write(bytes, 'latin1');
      }),
    );
  const headersOf = (answer: string): Readonly<Record<string, readonly string[]>> => {
    const body = answer.slice(answer.indexOf('{'), answer.lastIndexOf('}') + 1);
    return (JSON.parse(body) as { headers: Readonly<Record<string, readonly string[]>> }).headers;
  };
  const lastHead = (): string => {
    const { received } = jupyter.link;
    return received.slice(Math.max(received.lastIndexOf('GET /'), received.lastIndexOf('POST /')));
  };

  test('cookies of 24 kB and of nearly 64 kB are forwarded', async () => {
    for (const length of [24_000, 64_500]) {
      const cookie = `a=${'x'.repeat(length)}`;
      const { status, body } = await ask(gateway.port, '/cookies', { headers: { cookie } });
      assert.equal(status, 200, `${length}`);
      assert.deepEqual(headersOf(body)['cookie'], [cookie]);
    }
  });

  test("larger headers get a 431 with a message, even if only the added headers exceed Jupyter's limit", async () => {
    for (const length of [65_500, 70_000, 300_000]) {
      const answer = await raw(`GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nCookie: a=${'x'.repeat(length)}\r\n\r\n`);
      assert.match(answer, /^HTTP\/1\.1 431 Request Header Fields Too Large\r\n[^]*larger than 64 kB: delete cookies/, `${length}`);
    }
  });

  test('malformed requests and TLS handshakes get a 400 with a message', async () => {
    for (const bytes of [
      'what is this?\r\n\r\n',
      '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03',
      'GET / HTTP/1.1\r\nHost: x\r\nbad header\r\n\r\n',
    ]) {
      const answer = await raw(bytes);
      assert.match(answer, /^HTTP\/1\.1 400 Bad Request\r\n[^]*Connection: close\r\n\r\nInvalid HTTP/, JSON.stringify(bytes));
    }
  });

  test('a malformed body gets exactly one response', async () => {
    const answer = await raw('POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzzzz\r\n');
    assert.equal(answer.match(/^HTTP\/1\.1 /gm)?.length ?? 0, 1, answer);
  });

  test('an HTTP/1.1 request without Host is refused with a message', async () => {
    assert.match(await raw('GET / HTTP/1.1\r\nConnection: close\r\n\r\n'), /^HTTP\/1\.1 400 [^]*must have a Host header/);
    assert.match(
      await raw('GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'),
      /^HTTP\/1\.1 400 [^]*must have a Host header/,
    );
  });

  test('an HTTP/1.0 request without Host is served, as Jupyter would serve it', async () => {
    const answer = await raw('GET /old HTTP/1.0\r\n\r\n');
    assert.match(answer, /^HTTP\/1\.1 200 /);
    assert.deepEqual(headersOf(answer)['host'], ['127.0.0.1']);
    assert.equal(headersOf(answer)['x-forwarded-host'], undefined);
    assert.match(answer, /\r\n\r\n\{/, 'not chunked');
  });

  test('headers listed in Connection are stripped in both directions, except those that frame the message', async () => {
    const answer = await raw(
      'POST /named HTTP/1.1\r\nHost: x\r\nConnection: close, X-Secret, content-length\r\nConnection: x-other\r\nX-Secret: ' +
        '1\r\nX-Other: 2\r\nX-Mine: 3\r\nContent-Length: 2\r\n\r\nhi',
    );
    const headers = headersOf(answer);
    assert.deepEqual([headers['x-secret'], headers['x-other']], [undefined, undefined]);
    assert.deepEqual([headers['x-mine'], headers['content-length']], [['3'], ['2']]);
    assert.doesNotMatch(answer, /X-Of-One-Hop/i);
  });

  test('forwarding headers are replaced for an untrusted client, and kept for a trusted proxy', async () => {
    const claims = { 'x-forwarded-proto': 'https', 'x-forwarded-host': 'y', 'x-forwarded-for': '10.1.2.3' };
    const more = { forwarded: 'for=10.1.2.3', 'x-real-ip': '10.1.2.3', 'x-scheme': 'https', 'x-forwarded-prefix': '/z' };
    const forwardedHeaders = async (port: number): Promise<ReturnType<typeof headersOf>> =>
      headersOf((await ask(port, '/', { headers: { host: 'x', ...claims, ...more } })).body);
    const own = await forwardedHeaders(gateway.port);
    assert.deepEqual([own['host'], own['x-forwarded-proto'], own['x-forwarded-host']], [['x'], ['http'], ['x']]);
    assert.deepEqual(own['x-forwarded-for'], ['127.0.0.1']);
    for (const name of Object.keys(more)) assert.equal(own[name], undefined, name);

    const behind = await Gateway.start(etcd, { args: ['--trusted-proxy', '10.9.9.9,127.0.0.1'] });
    try {
      await behind.follow(jupyter.under(1));
      const front = await forwardedHeaders(behind.port);
      assert.deepEqual([front['host'], front['x-forwarded-proto'], front['x-forwarded-host']], [['y'], ['https'], ['y']]);
      assert.deepEqual(front['x-forwarded-for'], ['10.1.2.3, 127.0.0.1']);
      for (const [name, value] of Object.entries(more)) assert.deepEqual(front[name], [value], name);
    } finally {
      await behind.stop();
    }
  });

  test('non-ASCII bytes are preserved in requests, responses and WebSocket handshakes', async () => {
    const odd = 'X-Odd: gr\xfc\xdf \xc3\xbc \x80\xff';
    const answer = await raw(`GET /odd HTTP/1.1\r\nHost: x\r\nConnection: close\r\n${odd}\r\n\r\n`);
    assert.ok(lastHead().includes(`${odd}\r\n`), lastHead());
    assert.ok(answer.includes('X-Mine: gr\xfc\xdf\r\n'), answer);
    const socket = connect(gateway.port, '127.0.0.1').on('error', () => undefined);
    socket.write(
      'GET /socket HTTP/1.1\r\nHost: x\r\nConnection: keep-alive, Upgrade, X-Secret\r\nX-Secret: 1\r\nUpgrade: ' +
        `websocket\r\n${odd}\r\nX-Forwarded-Proto: https\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ` +
        'dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n',
      'latin1',
    );
    await until('the upgrade arrives', () => lastHead().startsWith('GET /socket') && lastHead().includes('\r\n\r\n'));
    const head = lastHead();
    assert.ok(head.includes(`\r\n${odd}\r\n`), head);
    assert.match(head, /\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n/);
    assert.doesNotMatch(head, /X-Secret|keep-alive/);
    assert.equal(head.match(/X-Forwarded-Proto: /g)?.length, 1);
    socket.destroy();
  });
});
