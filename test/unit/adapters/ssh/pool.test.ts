import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { makeKeyPair } from '../../../../src/adapters/ssh/key-ring.ts';
import { ConnectionPool } from '../../../../src/adapters/ssh/pool.ts';
import { useVirtualTimers } from '../../../contract/virtual-timers.ts';
import { until, within } from '../../../support/deadline.ts';
import { exit, keyPair, ScriptedServer } from './scripted-server.ts';

const node = { taskId: 'task', address: '127.0.0.1' };
const changed = { code: 'REGENT_HOST_KEY_CHANGED' };

async function pooled(t: TestContext) {
  const server = await ScriptedServer.start(t);
  const controller = new AbortController();
  t.after(() => controller.abort());
  return { server, controller, signal: controller.signal, pool: new ConnectionPool({ daemonKeys: [keyPair] }, server.port) };
}

test('callers share one connection, which is replaced after it closes or breaks', async (t) => {
  const { server, pool, signal } = await pooled(t);
  for (const end of [() => server.cut(), () => pool.forget(node), () => pool.close()]) {
    const [first, second] = await within('the connection', Promise.all([pool.connection(node, signal), pool.connection(node, signal)]));
    assert.ok(first === second && first.isOpen);
    end();
    await until('it is closed', () => !first.isOpen);
  }
  assert.deepEqual([server.sockets.length, getEventListeners(signal, 'abort')], [3, []]);
});

test('a forgotten connection that closes late does not displace its successor', async (t) => {
  const { pool, signal } = await pooled(t);
  const former = await pool.connection(node, signal);
  pool.forget(node);
  const successor = await pool.connection(node, signal);
  await until('the former one is closed', () => !former.isOpen);
  assert.ok(successor !== former && (await pool.connection(node, signal)) === successor);
});

test('forgetting a dead container ends the wait for its connection', async (t) => {
  const { pool, signal } = await pooled(t);
  const connects = t.mock.method(Socket.prototype, 'connect');
  const command = pool.run(node, 'writing', 'x', signal);
  const socket = connects.mock.calls[0]?.result ?? assert.fail();
  t.mock.method(socket, 'push', () => false);
  pool.forget(node);
  await assert.rejects(within('the failure', command), { code: 'REGENT_NODE_UNREACHABLE', message: /no longer needed/ });
  assert.ok(socket.destroyed);
});

test('a cancellation rejects its caller only', async (t) => {
  const { pool, controller, signal } = await pooled(t);
  const [cancelled, other] = [pool.connection(node, signal), pool.connection(node, t.signal)];
  controller.abort();
  await assert.rejects(cancelled, /cancelled/);
  assert.equal((await other).isOpen, true);
  // An endless retry loop would starve the test's deadline, so make a second attempt hang.
  const attempts = t.mock.method(pool, 'connection');
  attempts.mock.mockImplementationOnce(() => new Promise(() => undefined), 1);
  await assert.rejects(within('the failure', pool.pin(node, null, signal)), /cancelled/);
});

test('pinning waits for sshd, and another host key is refused until the container is forgotten', async (t) => {
  const { server, pool, signal } = await pooled(t);
  server.refusesConnections = true;
  const pinned = pool.pin(node, null, signal);
  await Promise.race([pinned, until('a second attempt', () => server.sockets.length > 1)]);
  server.refusesConnections = false;
  const fingerprint = await within('the fingerprint', pinned);
  assert.equal(await pool.pin(node, fingerprint, signal), fingerprint);
  const open = await pool.connection(node, signal);
  await assert.rejects(pool.pin(node, 'SHA256:other', signal), changed);
  await until('the open connection is closed', () => !open.isOpen);
  await assert.rejects(pool.connection(node, signal), changed);
  await assert.rejects(within('the refusal', pool.pin(node, null, signal)), changed);
  pool.forget(node);
  assert.equal(await within('the fingerprint', pool.pin(node, null, signal)), fingerprint);
});

test('a command returns its output, or fails with its last error line made printable', async (t) => {
  const { server, pool, signal } = await pooled(t);
  server.handle = (channel) => void channel.on('data', (input: Buffer) => exit(channel, 0, String(input)));
  assert.equal(await within('the output', pool.run(node, 'echoing', 'x', signal, 'input')), 'input');
  server.handle = (channel) => exit(channel, 2, 'output', `first\n${'x'.repeat(300)}\u001Blast\n`);
  await assert.rejects(pool.run(node, 'trying', 'x', signal), { message: `trying in task failed (2): …${'x'.repeat(194)}?last` });
});

test('the first host key is pinned, so a reconnection to another host is refused', async (t) => {
  const { server, pool, signal } = await pooled(t);
  await pool.pin(node, null, signal);
  pool.close();
  server.hostKey = makeKeyPair('other').privateKey;
  await assert.rejects(pool.connection(node, signal), changed);
});

test("without a pinned key, no command runs in another task's container", async (t) => {
  const { server, pool, signal } = await pooled(t);
  const dead = { ...node, taskId: 'c-s0-g1-i1' };
  const successor = { ...node, taskId: 'c-s0-g1-i2' };
  server.hostname = successor.taskId;
  server.handle = (channel) => exit(channel, 0, 'ran');
  await assert.rejects(pool.run(dead, 'stopping', 'x', signal), changed);
  await assert.rejects(pool.pin(dead, null, signal), changed);
  await until('the connections are closed', () => server.sockets.every(({ destroyed }) => destroyed));
  assert.equal(server.channels.length, 0);
  for (const named of [successor, { ...node, taskId: node.address }]) assert.equal(await pool.run(named, 'stopping', 'x', signal), 'ran');
});

test('pinning pauses between two attempts', async (t) => {
  const { server, pool, controller, signal } = await pooled(t);
  server.refusesConnections = true;
  const pass = useVirtualTimers(t);
  const attempts = t.mock.method(Socket.prototype, 'connect');
  const pinned = pool.pin(node, null, signal);
  await assert.rejects(pool.connection(node, signal), /no SSH connection/);
  await pass(25);
  assert.equal(attempts.mock.callCount(), 1);
  await pass(25);
  assert.equal(attempts.mock.callCount(), 2);
  controller.abort();
  await assert.rejects(pinned, /cancelled/);
});
