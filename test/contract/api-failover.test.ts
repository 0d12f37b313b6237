/** The API client against three stand-in daemons. A host that loses power neither answers nor closes its connections. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { describe, test, type TestContext } from 'node:test';
import { ApiClient } from '../../src/api/client.ts';
import { DaemonGroup, type Dial } from '../../src/api/failover.ts';
import { rotateKeys } from '../../src/api/routes/keys.ts';
import { takeSnapshot } from '../../src/operations/etcd-operations.ts';

/** `null` is a host that is down. */
async function daemons(t: TestContext, first: number, handlers: readonly (RequestListener | null)[]) {
  const takeovers = new EventEmitter();
  const requests: string[] = [];
  let active = first;
  const dials = handlers.map(async (handler, index): Promise<Dial> => {
    const server = createServer((request, response) => {
      requests.push(`${index} ${request.url}`);
      handler?.(request, response);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close().closeAllConnections());
    return async (signal) => {
      if (active !== index) await once(takeovers, String(index), { signal });
      return connect((server.address() as AddressInfo).port, '127.0.0.1');
    };
  });
  const group = new DaemonGroup(await Promise.all(dials));
  const api = new ApiClient({ description: 'the test hosts', connect: (signal) => group.connect(signal) });
  return { api, requests, activate: (index: number): void => void takeovers.emit(String((active = index))) };
}

const replying =
  (body: object): RequestListener =>
  (_, response) =>
    void response.end(`${JSON.stringify(body)}\n`);

describe('the API client of a deployment', { concurrency: true }, () => {
  test('waits for a standby to take over, but not for a host that is down', async (t) => {
    const { api, activate } = await daemons(t, -1, [null, null, replying({ pid: 3, containers: [], decisions: [] })]);
    await assert.rejects(api.status({ timeoutMs: 20 }), { code: 'REGENT_NO_DAEMON' });
    const status = api.status();
    activate(2);
    assert.equal((await status).pid, 3);
  });

  test('continues a stream without a deadline on the next daemon after a power cut', async (t) => {
    const { api, activate } = await daemons(t, 0, [
      (_, response) => void response.write('{"sentence":"first"}\n{"sen'),
      (_, response) => void response.end('{"sentence":"second"}\n{"done":true}\n'),
    ]);
    const steps: string[] = [];
    await api.stream(rotateKeys, undefined, ({ sentence }) => {
      steps.push(sentence);
      activate(1);
    });
    assert.deepEqual(steps, ['first', 'second']);
  });

  test('accepts a pause that the previous daemon stored without confirming it', async (t) => {
    const { api, activate, requests } = await daemons(t, 0, [
      (): void => activate(1),
      replying({ state: 'paused.awaitingResume', tags: ['paused'], isTaken: false }),
    ]);
    await api.order({ type: 'cluster.pause' });
    assert.deepEqual(requests, ['0 /v1/orders', '1 /v1/orders']);
    await assert.rejects(api.order({ type: 'cluster.scale', size: 5 }), { code: 'REGENT_NOT_NOW' });
  });

  test('never repeats a restore', async (t) => {
    const { api, activate, requests } = await daemons(t, 0, [(): void => activate(1), replying({ isTaken: true })]);
    await assert.rejects(api.order({ type: 'etcd.restore', file: 'a.db' }), { code: 'REGENT_NOT_DONE' });
    assert.deepEqual(requests, ['0 /v1/orders']);
  });

  test('requests a snapshot again from the next daemon, even if that has the same process id', async (t) => {
    let file = 'old.db';
    const daemon =
      (host: string, onOrder: () => void): RequestListener =>
      (request, response) => {
        if (request.method === 'POST') onOrder();
        replying({ isTaken: true, host, pid: 1, containers: [], decisions: [], waitingFor: [], snapshots: [{ file }] })(request, response);
      };
    const { api, activate } = await daemons(t, 0, [daemon('a', (): void => activate(1)), daemon('b', () => (file = 'new.db'))]);
    assert.deepEqual(await takeSnapshot(api, { timeoutMs: 30_000 }), [{ file: 'new.db' }]);
  });

  test('gives up on a request that keeps breaking its connection', async (t) => {
    const { api, requests } = await daemons(t, 0, [({ socket }) => void socket.destroy()]);
    await assert.rejects(api.status(), { code: 'REGENT_NO_DAEMON' });
    assert.equal(requests.length, 4);
  });
});
