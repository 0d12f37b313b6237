/** Readiness, metrics and certificate reloading of the gateway program. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { probeGateway } from '../../../src/adapters/readiness.ts';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate } from '../../../src/adapters/tls/authority.ts';
import { makeCertificate } from '../../../src/adapters/tls/own-certificate.ts';
import { createReadinessProbe } from '../../../src/gateway/readiness.ts';
import { probeReadiness } from '../../../src/modes/servers/parts/floating-address/probe.ts';
import { until, within } from '../../support/deadline.ts';
import { listening, TestEtcd, start } from '../servers.ts';
import { ask, Gateway, Upstream } from './fixtures.ts';

describe('gateway monitoring', () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-gateway-'));
  const files = makeCertificate(folder, 'test', []);
  const ca = readFileSync(files.authority);
  const occupant = createServer((_, response) => response.end('{}'));
  let etcd: TestEtcd;
  let jupyter: Upstream;
  let gateway: Gateway;
  let metricsPort = 0;
  let epoch = 0;
  let probes = 0;
  let probeAnswer: number | 'hang' | 'reset' = 204;

  before(async () => {
    etcd = await TestEtcd.start();
    jupyter = await Upstream.start('jupyter', ({ url }, response) => {
      if (url !== '/.regent/ready') return void response.end('from Jupyter');
      probes += 1;
      if (probeAnswer === 'reset') response.destroy();
      else if (probeAnswer !== 'hang') response.writeHead(probeAnswer).end();
    });
    metricsPort = await listening(occupant);
    const args = ['--tls-cert', files.cert, '--tls-key', files.key, '--metrics-listen', `127.0.0.1:${metricsPort}`];
    gateway = await Gateway.start(etcd, { args });
  });
  after(async () => {
    await gateway.stop();
    jupyter.close();
    await etcd.stop();
    rmSync(folder, { recursive: true });
  });

  const reason = async (): Promise<string | null> =>
    (await probeGateway({ listen: `127.0.0.1:${gateway.port}`, tlsCert: files.cert })).reason;

  test('another program at the address does not pass for a ready gateway', async () => {
    const readiness = await probeGateway({ listen: `127.0.0.1:${metricsPort}` }).finally(() => occupant.close());
    assert.equal(readiness.reason, 'gateway_unreachable');
  });

  test('without a route, readiness fails for every method that load balancers use, and health answers 200', async () => {
    for (const method of ['GET', 'HEAD', 'OPTIONS'])
      assert.equal((await ask(gateway.port, '/.regent/ready?x=1', { ca, method })).status, 503);
    assert.equal((await ask(gateway.port, '/.regent/health', { ca })).status, 200);
    assert.equal(await reason(), 'no_route');
  });

  test('the check for the floating address fails if Jupyter is unreachable, but not if Jupyter or the share is slow', async () => {
    const stopped = await Upstream.start('stopped');
    const unreachable = stopped.under(++epoch);
    stopped.close();
    await gateway.follow(unreachable);
    assert.equal(await probeReadiness(`127.0.0.1:${gateway.port}`), 'unready');
    for (probeAnswer of [507, 'hang'] as const) {
      await gateway.follow({ epoch: ++epoch, container: null });
      await gateway.follow(jupyter.under(++epoch));
      assert.equal(await probeReadiness(`127.0.0.1:${gateway.port}`), 'ready', String(probeAnswer));
    }
  });

  test("readiness follows Jupyter's answer, and a new route discards the cached one", async () => {
    for (const [answer, expected] of [
      [507, 'storage_unwritable'],
      [404, null],
      ['hang', 'jupyter_unresponsive'],
      ['reset', 'jupyter_unresponsive'],
      [500, 'jupyter_unresponsive'],
      [204, null],
    ] as const) {
      probeAnswer = answer;
      await gateway.follow({ epoch: ++epoch, container: null });
      await gateway.follow(jupyter.under(++epoch));
      assert.equal(await reason(), expected, String(answer));
    }
  });

  test('status --check asks the gateway itself if no daemon runs', async () => {
    const config = join(folder, 'regent.yaml');
    const settings = { socket: join(folder, 'absent.sock'), listen: `127.0.0.1:${gateway.port}`, 'tls-cert': files.cert };
    writeFileSync(config, JSON.stringify(settings));
    const check = start(process.execPath, [
      join(import.meta.dirname, '../../../src/bin/regent.ts'),
      'status',
      '--check',
      '--config',
      config,
    ]);
    assert.equal(await check.ended, 0, check.output());
  });

  test('an expired certificate fails readiness', async () => {
    assert.equal(
      (
        await createReadinessProbe(
          () => jupyter.under(1),
          () => Date.now() - 1_000,
        )()
      ).reason,
      'certificate_expired',
    );
  });

  test('frequent polling reaches Jupyter at most once per second', async () => {
    const [earlier, startedMs] = [probes, performance.now()];
    for (let round = 0; round < 10; round += 1) {
      const answers = await Promise.all(Array.from({ length: 10 }, () => ask(gateway.port, '/.regent/ready', { ca })));
      assert.ok(answers.every(({ status }) => status === 200));
    }
    assert.ok(probes - earlier <= 1 + (performance.now() - startedMs) / 1000);
  });

  test('metrics are served on their own port once it is free, and not on the public one', async () => {
    assert.match(gateway.program.output(), /cannot serve metrics/);
    for (const path of ['/metrics', '/.regent/metrics']) assert.equal((await ask(gateway.port, path, { ca })).body, 'from Jupyter');
    const { body } = await until('the metrics port opens', () => ask(metricsPort, '/metrics').catch(() => null));
    execFileSync('promtool', ['check', 'metrics'], { input: body });
    assert.match(body, /^regent_gateway_ready\{.*\} 1$/m);
    assert.match(body, /^regent_gateway_responses_total\{code="2xx".*\} 2$/m);
    assert.equal((await ask(metricsPort, '/api')).status, 404);
  });

  test('bad certificate files are rejected, good ones are loaded, and an open WebSocket survives both', async () => {
    const socket = new WebSocket(`wss://127.0.0.1:${gateway.port}/kernel`, { ca });
    await within('the WebSocket opens', once(socket, 'open'));
    const authority = makeTlsAuthority('Example CA');
    const issue = (startsInDays: number): KeyedCertificate =>
      issueCertificate(authority, {
        subject: 'lab',
        names: ['127.0.0.1'],
        uses: ['server'],
        validForMs: 3_600_000,
        startsInMs: startsInDays * 86_400_000,
      });
    const install = async ({ certificate, privateKey }: KeyedCertificate, logged: RegExp): Promise<void> => {
      writeFileSync(files.cert, certificate);
      writeFileSync(files.key, privateKey);
      await until(`the gateway logs ${logged}`, () => logged.test(gateway.program.output()));
    };
    const otherAlgorithm = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    for (const [pair, logged] of [
      [{ certificate: '', privateKey: '' }, /rejected/],
      [{ ...issue(0), privateKey: otherAlgorithm }, /does not match/],
      [issue(-3), /has expired/],
      [issue(3), /not valid yet/],
    ] as const) {
      await install(pair, logged);
      assert.equal((await ask(gateway.port, '/', { ca })).status, 200);
      assert.equal(await reason(), null);
    }
    await install(issue(0), /certificate reloaded/);
    assert.equal((await ask(gateway.port, '/', { ca: Buffer.from(authority.certificate) })).status, 200);
    socket.send('hello');
    assert.equal(String((await within('the echo', once(socket, 'message')))[0]), 'jupyter heard hello');
    socket.terminate();
  });
});
