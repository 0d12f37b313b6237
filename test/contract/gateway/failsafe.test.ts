/** The gateway process while its link to a real etcd is broken. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, test, type TestContext } from 'node:test';
import { WebSocket } from 'ws';
import { leaseProofPath } from '../../../src/domain/jupyter/lease-proof.ts';
import { until, within } from '../../support/deadline.ts';
import { TcpProxy, noEtcd, TestEtcd } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { ask, Gateway, Upstream } from './fixtures.ts';

describe('failsafe mode', { skip: noEtcd, concurrency: 2 }, () => {
  let etcd: TestEtcd;
  before(async () => void (etcd = await TestEtcd.start()));
  after(() => etcd.stop());

  /** A gateway whose lease has expired, and a WebSocket from before the outage. */
  async function cutOff(t: TestContext, waitMs?: number) {
    const proof = { container: 'a', remainingMs: 3_000 };
    let hasStalled = false;
    const jupyter = await Upstream.start('a', (incoming, outgoing) => {
      if (incoming.url === '/slow' && !hasStalled) {
        [proof.container, hasStalled] = ['none', true];
        return;
      }
      incoming.resume().on('end', () => outgoing.end(incoming.url === leaseProofPath ? JSON.stringify(proof) : 'served'));
    });
    const link = await TcpProxy.to(Number(new URL(etcd.url).port));
    t.after(() => [jupyter, link].forEach((server) => server.close()));
    const metricsPort = await freePort();
    const gateway = await Gateway.start(etcd, {
      etcdUrl: `http://127.0.0.1:${link.port}`,
      ...(waitMs !== undefined && { waitMs }),
      args: ['--metrics-listen', `127.0.0.1:${metricsPort}`],
    });
    t.after(() => gateway.stop());
    const metric = async () => /^regent_gateway_failsafe\{.*\} (\d)$/m.exec((await ask(metricsPort, '/metrics')).body)?.[1];
    assert.equal(await metric(), '0');
    await gateway.follow(jupyter.under(1));
    const socket = new WebSocket(`ws://127.0.0.1:${gateway.port}/kernel`).on('error', () => undefined);
    await within('the WebSocket opens', once(socket, 'open'));
    link.hold();
    await until('the lease expires', async () => (await gateway.report()) === null, 15_000);
    return { proof, jupyter, link, gateway, socket, metric };
  }

  test('serves during the outage, and keeps its WebSockets when etcd returns', async (t) => {
    const { jupyter, link, gateway, socket, metric } = await cutOff(t);
    assert.equal((await ask(gateway.port, '/save', { method: 'PUT', body: 'notebook' })).body, 'served');
    assert.match(jupyter.link.received, /notebook/);
    assert.equal(await metric(), '1');
    link.release();
    await gateway.confirmed(1, 'open');
    await until('failsafe mode ends', async () => (await metric()) === '0');
    socket.send('this');
    assert.equal(String(await within('the reply', once(socket, 'message'))).split(',')[0], 'a heard this');
  });

  test('sends no request to another container at the address, and closes when the last proof expires', async (t) => {
    const { proof, jupyter, gateway, socket } = await cutOff(t);
    proof.container = 'b';
    assert.ok((await ask(gateway.port, '/secret')).status >= 502);
    assert.doesNotMatch(jupyter.link.received, /secret/);
    await until('the WebSocket closes', () => socket.readyState === WebSocket.CLOSED);
  });

  test('repeats a read that an expired proof interrupted, as soon as the proofs resume', async (t) => {
    const { proof, gateway, socket } = await cutOff(t, 30_000);
    const answer = ask(gateway.port, '/slow');
    await until('the route closes', () => socket.readyState === WebSocket.CLOSED);
    proof.container = 'a';
    assert.equal((await answer).body, 'served');
  });

  test('follows a closure that it missed, although the proofs continue', async (t) => {
    const { link, gateway } = await cutOff(t);
    await gateway.expose({ epoch: 2, container: null });
    link.release();
    await gateway.confirmed(2, 'closed');
    assert.equal((await ask(gateway.port, '/')).status, 503);
  });
});
