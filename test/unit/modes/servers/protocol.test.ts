/** The bytes that 0.3.0 and 0.4.0 exchange with the host service. During an upgrade, either side may be of an earlier release. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { duplexPair, PassThrough } from 'node:stream';
import { test } from 'node:test';
import { localAddresses } from '../../../../src/adapters/local-addresses.ts';
import type { Deployer } from '../../../../src/modes/servers/host/deployer.ts';
import { serveRequest } from '../../../../src/modes/servers/host-service/operations.ts';
import { askHost, callsOver, HostCall, serveCalls, writeMessage } from '../../../../src/modes/servers/protocol.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';

const signal = new AbortController().signal;

async function replyTo(request: string): Promise<string> {
  const [client, service] = duplexPair();
  const served = serveRequest('lab', service);
  client.write(request);
  const [reply] = await once(client, 'data');
  service.destroy();
  await served;
  return String(reply);
}

test('a client sends the released requests, and reads the released replies', async () => {
  for (const operation of ['report', 'addresses', 'inventory', 'verify', 'agents', 'token', 'api'] as const) {
    const [client, service] = duplexPair();
    service.write('Welcome\n{"regent":{"reply":"ü\u2028"}}\n');
    assert.equal(await askHost(client, operation, signal), 'ü\u2028');
    assert.equal(String(service.read()), `\n{"regent":{"operation":"${operation}","input":null}}\n`);
  }
});

test('a client reads the released batches of a log', async () => {
  const [client, service] = duplexPair();
  using call = new HostCall(client, 'logs', { lines: 9, follow: true });
  service.write('\n{"regent":{"reply":{"entries":[]}}}\n\n{"regent":{"reply":null}}\n');
  assert.deepEqual([await call.next(signal), await call.next(signal)], [{ entries: [] }, null]);
  assert.equal(String(service.read()), '\n{"regent":{"operation":"logs","input":{"lines":9,"follow":true}}}\n');
});

test('a client reads a released error, and disconnects', async () => {
  const [client, service] = duplexPair();
  const call = new HostCall(client, 'api', null);
  service.write('\n{"regent":{"error":{"code":"REGENT_NOT_UP","message":"stopped","next":"Start it."}}}\n');
  await assert.rejects(call.next(signal), { code: 'REGENT_NOT_UP', message: 'stopped', next: 'Start it.' });
  assert.equal(client.destroyed, true);
});

test('the host service answers a released request with a released reply', async (t) => {
  const { readFileSync } = fs;
  const record = JSON.stringify({ format: 1, serial: 1, self: 1, deployment: { hosts: [{ index: 1 }], values: {} } });
  t.mock.method(fs, 'readFileSync', (...args: Parameters<typeof readFileSync>) =>
    args[0] === hostPaths('lab').record ? record : readFileSync(...args),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const reply = await replyTo('\n{"regent":{"operation":"addresses","input":null}}\n');
  assert.equal(reply, `\n{"regent":{"reply":${JSON.stringify(localAddresses())}}}\n`);
});

test('the host service answers an unknown operation with a released error', async () => {
  assert.match(
    await replyTo('\n{"regent":{"operation":"later","input":null}}\n'),
    /^\n\{"regent":\{"error":\{"code":"REGENT_OLDER_CONTAINERS","message":"[^"]+","next":"[^"]+"\}\}\}\n$/,
  );
});

test('calls to the deployer run concurrently, and a disconnect ends the session while one is unfinished', async () => {
  const [requests, replies, logged] = [new PassThrough(), new PassThrough(), Promise.withResolvers<string>()];
  const deployer = { retire: () => logged.promise, log: (name: string) => logged.resolve(name), flush: () => new Promise(() => undefined) };
  const served = serveCalls(deployer as unknown as Deployer, requests, replies);
  const exited = served.then(() => new Error('exited'));
  const call = callsOver('a', replies, requests, exited);
  assert.deepEqual(await Promise.all([call('retire'), call('log', 'etcd')]), ['etcd', undefined]);

  const unfinished = call('flush');
  requests.end();
  await served;
  replies.end();
  await assert.rejects(unfinished, { message: 'exited' });
});

test("the deployer's progress arrives before the reply to its call", async () => {
  const [requests, replies, shown] = [new PassThrough(), new PassThrough(), Promise.withResolvers<string>()];
  const reply = callsOver('a', replies, requests, new Promise(() => undefined), shown.resolve)('build', null, null);
  writeMessage(replies, { progress: 'Debian 13 …' });
  assert.equal(await Promise.race([shown.promise, reply]), 'Debian 13 …');
  writeMessage(replies, { reply: 'tag' });
  assert.equal(await reply, 'tag');
});
