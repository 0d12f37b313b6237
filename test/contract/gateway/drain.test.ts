/** Tests how the gateway handles requests in flight during a planned move of Jupyter. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { after, before, describe, test, type TestContext } from 'node:test';
import { WebSocket } from 'ws';
import { closing } from '../../../src/domain/jupyter/jupyter-route.ts';
import { until } from '../../support/deadline.ts';
import { noEtcd, TestEtcd } from '../servers.ts';
import { Gateway, Upstream } from './fixtures.ts';

describe('a planned move', { skip: noEtcd }, () => {
  let etcd: TestEtcd;
  before(async () => {
    etcd = await TestEtcd.start();
  });
  after(() => etcd.stop());

  /** A gateway in front of a server that answers only when the test does. */
  async function setUp(t: TestContext) {
    const held = new Map<string | undefined, ServerResponse>();
    const old = await Upstream.start('old', (incoming, outgoing) => void held.set(incoming.resume().url, outgoing));
    const next = await Upstream.start('next', (incoming, outgoing) => void outgoing.end(`next ${incoming.method}`));
    const gateway = await Gateway.start(etcd, { waitMs: 60_000 });
    t.after(async () => {
      await gateway.stop();
      old.close();
      next.close();
    });
    await gateway.follow(old.under(1));
    const send = (path: string, body?: string): Promise<Response> =>
      fetch(`http://127.0.0.1:${gateway.port}${path}`, body === undefined ? {} : { method: 'PUT', body });
    return {
      gateway,
      next,
      send,
      received: (path: string) => until(`${path} arrives`, () => held.get(path) ?? null),
      drain: () => gateway.expose(closing(old.under(1), true)),
      waiting: (count: number) =>
        until(
          `${count} requests wait`,
          async () => ((await (await send('/.regent/health')).json()) as { waiting: number }).waiting === count,
        ),
    };
  }

  test('finishes a save and a download, and passes new and repeatable requests to the next Jupyter', async (t) => {
    const { gateway, next, send, received, drain, waiting } = await setUp(t);
    const [save, download, poll] = [send('/save', 'content'), send('/download'), send('/poll')];
    const [saving, downloading] = await Promise.all([received('/save'), received('/download'), received('/poll')]);
    downloading.write('first half, ');
    await download;

    await drain();
    await waiting(1);
    const late = send('/late', 'content');
    await waiting(2);
    saving.end('saved');
    assert.equal(await (await save).text(), 'saved');
    assert.deepEqual(await gateway.report(), { id: gateway.id, epoch: 1, state: 'open' });
    downloading.end('second half');
    assert.equal(await (await download).text(), 'first half, second half');

    await gateway.confirmed(2, 'closed');
    await gateway.follow(next.under(3));
    assert.deepEqual([await (await poll).text(), await (await late).text()], ['next GET', 'next PUT']);
  });

  test('aborts a request that outlasts the drain, and closes WebSockets', async (t) => {
    const { gateway, send, received, drain } = await setUp(t);
    const socket = new WebSocket(`ws://127.0.0.1:${gateway.port}/kernel`);
    await once(socket, 'open');
    const closed = once(socket, 'close');
    const save = send('/save', 'content');
    await received('/save');
    await drain();
    assert.equal((await save).status, 502);
    await closed;
    await gateway.confirmed(2, 'closed');
  });
});
