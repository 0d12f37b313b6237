/** The gateway program's command line, signals and log. gateway.test.ts runs it against a real etcd. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { WebSocket, WebSocketServer } from 'ws';
import { until, within } from '../../support/deadline.ts';
import { listening, start } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { FakeEtcd } from './fake-etcd.ts';
import { ask } from './fixtures.ts';
import { signedFor, signer } from './signer.ts';

const folder = mkdtempDisposableSync(join(tmpdir(), 'regent-gateway-'));
after(() => folder.remove());
const [signerFlag, poolFlag] = [`--signer=${signer}`, '--pool=127.0.0.0/8'];
const routeKey = '/regent/c/exposure';

async function gateway(t: TestContext, args: readonly string[]) {
  const etcd = await FakeEtcd.start();
  const jupyter = createServer((_, response) => response.end('from Jupyter'));
  const route = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(jupyter) };
  const port = await freePort();
  const program = start(
    process.execPath,
    [
      `--import=${join(import.meta.dirname, 'local-files.ts')}`,
      '--import=data:text/javascript,console.log("process started")',
      join(import.meta.dirname, '../../../src/gateway/main.ts'),
      '--name=c',
      `--etcd=${etcd.url}`,
      `--listen=127.0.0.1:${port}`,
      ...args,
    ],
    { env: { ...process.env, NODE_COMPILE_CACHE: join(folder.path, 'cache') } },
  );
  t.after(async () => {
    program.child.kill('SIGKILL');
    await program.ended;
    etcd.close();
    jupyter.close();
  });
  const logs = (pattern: RegExp): Promise<unknown> =>
    until(`the gateway logs ${String(pattern)}`, () => {
      assert.equal(program.child.exitCode, null, program.output());
      return pattern.test(program.output());
    });
  return { ...program, etcd, jupyter, route, port, logs, exit: () => within('the gateway exits', program.ended) };
}

test('the gateway restarts from its compile cache, logs each route, survives SIGHUP and a reset, and retires on SIGUSR2', async (t) => {
  const { child, etcd, jupyter, route, port, output, logs, exit } = await gateway(t, [signerFlag, poolFlag]);
  etcd.put(routeKey, signedFor('c', route));
  await logs(/"epoch":1,"container":"a".*"event":"open"/);
  assert.match(output(), new RegExp(`^(process started\n){2}.*"listen":"127.0.0.1:${port}","event":"listening"`));
  child.kill('SIGHUP');
  const accepted = once(new WebSocketServer({ server: jupyter }), 'connection');
  const client = new WebSocket(`ws://127.0.0.1:${port}`);
  await within('the WebSocket opens', once(client, 'open'));
  ((await accepted)[1] as IncomingMessage).socket.resetAndDestroy();
  await within('the WebSocket closes', once(client, 'close'));
  assert.equal((await ask(port, '/')).body, 'from Jupyter');
  etcd.put(routeKey, signedFor('c', { epoch: 2, container: null }));
  await logs(/"epoch":2,"container":null,"event":"closed"/);
  child.kill('SIGUSR2');
  assert.equal(await exit(), 0);
});

test('an incomplete command line is refused with its reason', async (t) => {
  for (const [args, reason] of [
    [[poolFlag], /\n--signer is missing/],
    [[signerFlag], /\n--pool is missing/],
    [[signerFlag, poolFlag, '--tls-cert=file'], /must be given together/],
  ] as const) {
    const { output, exit } = await gateway(t, args);
    assert.equal(await exit(), 2, output());
    assert.match(output(), reason);
  }
});

test('a route without a signature is refused', async (t) => {
  const { etcd, route, logs } = await gateway(t, [signerFlag, poolFlag]);
  etcd.put(routeKey, JSON.stringify(route));
  await logs(/refused: the route is not signed/);
});

test('the gateway serves its relay and metrics, and on SIGTERM stops listening before it revokes its lease', async (t) => {
  const path = join(folder.path, 'a=b.sock');
  const [relayPort, metricsPort] = [await freePort(), await freePort()];
  const args = [signerFlag, poolFlag, `--relay=127.0.0.1:${relayPort}=${path}`, `--metrics-listen=127.0.0.1:${metricsPort}`];
  const { child, etcd, route, port, logs, exit } = await gateway(t, args);
  etcd.put(routeKey, signedFor('c', route));
  await logs(/"event":"open"/);
  await assert.rejects(ask(relayPort, '/'), { code: 'ECONNRESET' });
  const daemon = createServer((_, response) => response.end('from the daemon'));
  t.after(() => daemon.close());
  await once(daemon.listen(path), 'listening');
  assert.equal((await until('the relay reaches the daemon', () => ask(relayPort, '/').catch(() => null))).body, 'from the daemon');
  assert.match((await ask(metricsPort, '/metrics')).body, /^regent_gateway_route_open\{.*\} 1$/m);

  const revoking = Promise.withResolvers<{ end(text: string): void }>();
  etcd.intercept = (asked, response) => asked === '/v3/lease/revoke' && (revoking.resolve(response), true);
  child.kill('SIGTERM');
  const response = await within('the lease is revoked', revoking.promise);
  await assert.rejects(once(connect(port, '127.0.0.1'), 'connect'), { code: 'ECONNREFUSED' });
  response.end('{}');
  assert.equal(await exit(), 0);
});
