/** Tests the gateway's defences against cross-origin pages, and its handling of TLS. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect as connectSecurely } from 'node:tls';
import { WebSocket } from 'ws';
import { GatewayClient } from '../../../src/adapters/gateway-client.ts';
import { noEtcd, TestEtcd, start } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { until, within } from '../../support/deadline.ts';
import { ci } from '../../support/tags.ts';
import { ask, Gateway, Upstream } from './fixtures.ts';
import { signer } from './signer.ts';
import { makeCertificate, type OwnCertificate } from '../../../src/adapters/tls/own-certificate.ts';

describe('browser security of the gateway', { skip: noEtcd }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-tls-'));
  let etcd: TestEtcd;
  let jupyter: Upstream;
  let plain: Gateway;
  let secure: Gateway;
  let made: OwnCertificate;
  let ca: Buffer;
  before(async () => {
    etcd = await TestEtcd.start();
    jupyter = await Upstream.start('jupyter', (incoming, outgoing) => {
      outgoing.setHeader('Set-Cookie', ['login=1; HttpOnly; Path=/', '_xsrf=2; Path=/', 'own=3; SameSite=Lax; Secure']);
      if (incoming.url?.endsWith('?token=own') === true) outgoing.setHeader('X-Regent-Keep-Query', '1');
      outgoing.setHeader('Cache-Control', 'max-age=60').end(JSON.stringify(incoming.headers));
    });
    made = makeCertificate(folder, 'test', []);
    ca = readFileSync(made.authority);
    [plain, secure] = await Promise.all([
      Gateway.start(etcd, { args: ['--allow-origin', 'https://hub.example.org'] }),
      Gateway.start(etcd, { args: ['--tls-cert', made.cert, '--tls-key', made.key] }),
    ]);
    await Promise.all([plain.follow(jupyter.under(1)), secure.follow(jupyter.under(1))]);
  });
  after(async () => {
    await Promise.all([plain.stop(), secure.stop()]);
    jupyter.close();
    await etcd.stop();
    rmSync(folder, { recursive: true });
  });

  const upgrade = 'GET /kernel HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n';
  const handshake = 'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';

  test('no client bytes are tunnelled to Jupyter before it accepts a WebSocket, or after it refuses one', async () => {
    const smuggled = 'GET /smuggled HTTP/1.1\r\nHost: x\r\n\r\n';
    for (const [head, status] of [
      [`${upgrade.replace('/kernel', '/refused')}${handshake}`, 401],
      // These are not handshakes, so the gateway parses two ordinary requests and forwards each in turn.
      [upgrade.replace('websocket', 'x'), 200],
      [upgrade, 200],
      [`${upgrade}${handshake}Content-Length: 0\r\n`, 200],
    ] as const) {
      const socket = connect(plain.port, '127.0.0.1').setEncoding('latin1');
      socket.on('error', () => undefined);
      socket.write(`${head}\r\n${smuggled}`);
      const [answer] = (await within('it is answered', once(socket, 'data'))) as [string];
      assert.ok(answer.startsWith(`HTTP/1.1 ${status} `), `${head} ${answer}`);
      const { received } = jupyter.link;
      assert.ok(!received.includes('Upgrade: x') && !received.includes(`\r\n\r\n${smuggled}`), received);
      socket.destroy();
    }
  });

  test('a cross-origin page with the cookie cannot send requests or open a WebSocket; own pages, links and programs can', async () => {
    const own = `http://127.0.0.1:${plain.port}`;
    const cookie = 'login=1';
    for (const [headers, status] of [
      [{ origin: 'https://evil.example' }, 403],
      [{ origin: 'null' }, 403],
      // Another port is the same site, so browsers send `Strict` cookies from it.
      [{ origin: 'http://127.0.0.1:1' }, 403],
      [{ origin: own.replace('http', 'https') }, 403],
      [{ 'sec-fetch-site': 'same-site', 'sec-fetch-mode': 'no-cors', 'sec-fetch-dest': 'script' }, 403],
      [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors', referer: 'https://evil.example/' }, 403],
      [{ origin: own }, 200],
      [{ origin: 'https://hub.example.org' }, 200],
      [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', referer: 'https://evil.example/' }, 200],
      [{ 'sec-fetch-site': 'same-origin', 'sec-fetch-mode': 'cors' }, 200],
      [{}, 200],
    ] as const) {
      const answer = await ask(plain.port, '/api/contents', { headers: { cookie, ...headers } });
      assert.equal(answer.status, status, JSON.stringify(headers));
      if (status === 403) assert.match(answer.body, /--allow-origin/);
      if (!('origin' in headers)) continue;
      const socket = new WebSocket(`ws://127.0.0.1:${plain.port}/terminals/websocket/1`, { headers: { cookie, ...headers } });
      const opened = once(socket, 'open').then(
        () => 200,
        (error: Error) => Number(/\d{3}/.exec(error.message)?.[0]),
      );
      assert.equal(await within('the WebSocket is answered', opened), status, JSON.stringify(headers));
      socket.terminate();
    }
  });

  test('cookies get SameSite=Strict, and Secure under TLS, and keep the attributes that they already have', async () => {
    assert.deepEqual((await ask(plain.port, '/')).headers['set-cookie'], [
      'login=1; HttpOnly; Path=/; SameSite=Strict',
      '_xsrf=2; Path=/; SameSite=Strict',
      'own=3; SameSite=Lax; Secure',
    ]);
    const { headers, body } = await ask(secure.port, '/', { ca });
    assert.deepEqual(headers['set-cookie'], [
      'login=1; HttpOnly; Path=/; SameSite=Strict; Secure',
      '_xsrf=2; Path=/; SameSite=Strict; Secure',
      'own=3; SameSite=Lax; Secure',
    ]);
    assert.match(String(headers['strict-transport-security']), /^max-age=\d+$/);
    assert.equal((JSON.parse(body) as Record<string, string>)['x-forwarded-proto'], 'https');
  });

  test('a browser that opens a URL with a token is logged in and sent to the URL without it, but a program gets the response', async () => {
    const opened = { 'sec-fetch-mode': 'navigate', 'sec-fetch-site': 'cross-site' };
    for (const [path, next] of [
      ['/lab?token=secret', '/lab'],
      ['/lab/tree/a%20b.ipynb?reset&token=secret&x="<1>"', '/lab/tree/a%20b.ipynb?reset&#38;x=&#34;&#60;1&#62;&#34;'],
      ['//evil.example/?token=secret', '/evil.example/'],
    ] as const) {
      const { status, headers, body } = await ask(plain.port, path, { headers: opened });
      assert.equal(status, 200);
      assert.ok(body.includes(`content="0;url=${next}"`), body);
      assert.ok(!body.includes('secret'));
      assert.match(String(headers['set-cookie']), /login=1/);
      assert.deepEqual([headers['cache-control'], headers['referrer-policy']], ['no-store', 'strict-origin']);
    }
    const byProgram = await ask(plain.port, '/api/contents?token=secret');
    assert.doesNotMatch(byProgram.body, /refresh/);
  });

  test('a browser stores no page, so that Back shows none after a logout, but it may store what a page loads', ci, async () => {
    const cacheControl = async (mode: string) =>
      (await ask(plain.port, '/reports/daily', { headers: { 'sec-fetch-mode': mode } })).headers['cache-control'];
    assert.deepEqual([await cacheControl('navigate'), await cacheControl('no-cors')], ['no-store', 'max-age=60']);
  });

  test("a dashboard's own token stays in its URL, and Jupyter's does not", async () => {
    const headers = { 'sec-fetch-mode': 'navigate' };
    assert.match((await ask(plain.port, '/proxy/8000/?token=own', { headers })).body, /"sec-fetch-mode":"navigate"/);
    assert.ok((await ask(plain.port, '/proxy/8000/?token=secret', { headers })).body.includes('content="0;url=/proxy/8000/"'));
  });

  test('with TLS, WebSockets and the probes of `verify` work, plain HTTP fails, and a renewed certificate is loaded', async () => {
    const socket = new WebSocket(`wss://localhost:${secure.port}/kernel`, { ca });
    await within('the WebSocket opens', once(socket, 'open'));
    socket.terminate();
    await assert.rejects(ask(secure.port, '/'));
    const outside = new GatewayClient(`127.0.0.1:${secure.port}`, made.cert);
    assert.equal((await outside.ask('/.regent/health')).status, 200);

    const other = makeCertificate(join(folder, 'other'), 'test', ['lab.example.org']);
    for (const file of ['cert', 'key'] as const) copyFileSync(other[file], made[file]);
    secure.program.child.kill('SIGHUP');
    const isNew = async (): Promise<boolean> => {
      const seen = connectSecurely({ port: secure.port, host: '127.0.0.1', ca: readFileSync(other.authority) });
      const isTrusted = await once(seen, 'secureConnect').then(
        () => true,
        () => false,
      );
      seen.destroy();
      return isTrusted;
    };
    await until('the new certificate is served', isNew);
    // The probe pins the one certificate that it was given, so the old one no longer works.
    const late = new GatewayClient(`127.0.0.1:${secure.port}`, made.authority);
    await assert.rejects(late.ask('/.regent/health'));
    await Promise.all([outside.close(), late.close()]);
  });

  test('the gateway refuses a non-loopback address without TLS, unless --insecure is given', async () => {
    const run = (...args: readonly string[]) =>
      start(process.execPath, [
        'src/gateway/main.ts',
        '--name=x',
        `--etcd=${etcd.url}`,
        `--signer=${signer}`,
        '--pool=127.0.0.0/8',
        ...args,
      ]);
    const listen = ['--listen', `0.0.0.0:${await freePort()}`];
    const refused = run(...listen);
    assert.equal(await within('it exits', refused.ended), 2);
    assert.match(refused.output(), /reached by other machines, and without TLS[^]*--tls-cert[^]*--insecure/);
    const wrong = run(...listen, '--tls-cert', made.cert, '--tls-key', made.authority);
    assert.equal(await within('it exits', wrong.ended), 2);
    const allowed = run(...listen, '--insecure');
    await until('it listens', () => allowed.output().includes('listening'));
    allowed.child.kill('SIGKILL');
  });
});
