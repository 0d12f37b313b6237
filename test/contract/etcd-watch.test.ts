/** Watches of the infra etcd: what a member must deliver, and when the client fails over to another. */
import assert from 'node:assert/strict';
import { createServer as createHttpServer, request, type IncomingMessage } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { FakeEtcd } from './gateway/fake-etcd.ts';
import { noEtcd, listening } from './servers.ts';
import { freePort } from '../support/free-ports.ts';
import { until, within } from '../support/deadline.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';

describe('a watch', () => {
  test('to a member that accepts the connection and never responds times out', async () => {
    const held: Socket[] = [];
    const unresponsive = createServer((socket) => void held.push(socket.on('error', () => undefined)));
    const client = createEtcdJsonClient([`http://127.0.0.1:${await listening(unresponsive)}`], 300);
    const reason = await within(
      'the watch ends',
      new Promise<string>((resolve) => void client.watch('/x', '1', () => undefined, resolve)),
      3_000,
    );
    assert.match(reason, /no watch began within 300 ms/);
    for (const socket of held) socket.destroy();
    unresponsive.close();
  });

  test('that was refused a connection is retried at the next member', async () => {
    const etcd = await FakeEtcd.start();
    const client = createEtcdJsonClient([`http://127.0.0.1:${await freePort()}`, etcd.url], 300);
    await new Promise<string>((resolve) => void client.watch('/x', '1', () => undefined, resolve));
    const received: string[] = [];
    const watch = client.watch(
      '/x',
      '1',
      (events) => received.push(...events.map(({ value }) => value)),
      () => undefined,
    );
    await until('the watch starts', () => etcd.asked.some(({ path }) => path === '/v3/watch'));
    etcd.put('/x', 'news');
    await until('the event arrives', () => received.includes('news'));
    watch.stop();
    etcd.close();
  });

  test('replaces a stalled stream, and delivers each event once', async () => {
    const etcd = await FakeEtcd.start();
    const client = createEtcdJsonClient([etcd.url], 1_000, 500);
    const received: string[] = [];
    const watch = client.watch(
      '/x',
      '1',
      (events) => received.push(...events.map(({ value }) => value)),
      (reason) => received.push(`ended: ${reason}`),
    );
    await until('the watch starts', () => etcd.asked.some(({ path }) => path === '/v3/watch'));
    etcd.put('/x', 'one');
    await until('the event arrives', () => received.includes('one'));
    etcd.isMute = true;
    etcd.put('/x', 'two');
    await until('a new stream delivers the missed event', () => received.includes('two'), 9_000);
    assert.deepEqual(received, ['one', 'two']);
    watch.stop();
    etcd.close();
  });
});

describe('a watch at a member of a real etcd', { skip: noEtcd }, () => {
  const addresses = ['127.60.9.1', '127.60.9.2', '127.60.9.3'];
  let members: EtcdProcess[] = [];
  before(async () => {
    const cluster = addresses.map((address, k) => `m${k}=http://${address}:2380`).join(',');
    members = addresses.map((address, k) => spawnEtcd(`m${k}`, address, ['--initial-cluster', cluster]));
    await eventually(() => createEtcdJsonClient([`http://${addresses[0]}:2379`], 1_000).get('ready'));
  });
  after(async () => {
    await Promise.all(members.map(stopEtcdProcess));
  });

  test('keeps an idle stream, and replaces a stalled one that missed a put or a deletion', async (t) => {
    const direct = createEtcdJsonClient([`http://${addresses[0]}:2379`]);
    const streams: IncomingMessage[] = [];
    let checks = 0;
    const proxy = createHttpServer((incoming, outgoing) => {
      const forwarded = request(`http://${addresses[0]}:2379${incoming.url}`, { method: 'POST' }, (response) => {
        if (incoming.url === '/v3/watch') streams.push(response);
        else checks += 1;
        response.on('error', () => undefined).pipe(outgoing);
      });
      incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
    });
    t.after(() => proxy.close().closeAllConnections());
    await direct.put('/idle/key', 'old');
    const received: string[] = [];
    const watch = createEtcdJsonClient([`http://127.0.0.1:${await listening(proxy)}`], 5_000, 20).watch(
      '/idle/',
      '1',
      (events) => received.push(...events.map(({ type, value }) => `${type} ${value}`.trim())),
      (reason) => received.push(reason),
    );
    t.after(() => watch.stop());
    const afterChecks = (target = checks + 4): Promise<unknown> => until('the watch is checked', () => checks >= target);

    for (const [index, change] of [() => direct.put('/idle/key', 'new'), () => direct.delete('/idle/key')].entries()) {
      await until('the previous event arrives', () => received.length > index);
      await afterChecks();
      const opened = streams.length;
      await direct.put('/unrelated', 'value');
      await afterChecks();
      assert.ok(streams.length <= opened + 1, 'only age replaces an up-to-date stream');
      streams.at(-1)?.unpipe();
      await change();
    }
    await until('the deletion arrives', () => received.length > 2);
    assert.deepEqual(received, ['put old', 'put new', 'delete']);
  });

  test('ends when the member has lost its leader, and that member refuses the next watch', async () => {
    const client = createEtcdJsonClient([`http://${addresses[0]}:2379`], 1_000);
    let hasReceived = false;
    const ended = new Promise<string>((resolve) => void client.watch('/x', '1', () => (hasReceived = true), resolve));
    await client.put('/x', 'y');
    await until('the event arrives', () => hasReceived);
    for (const member of members.slice(1)) member.child.kill('SIGSTOP');
    try {
      assert.match(await within('the watch ends', ended, 20_000), /no leader/);
      const again = await within(
        'the next is refused',
        new Promise<string>((resolve) => void client.watch('/x', '1', () => undefined, resolve)),
        5_000,
      );
      assert.match(again, /no leader|within/);
    } finally {
      for (const member of members.slice(1)) member.child.kill('SIGCONT');
    }
  });
});
