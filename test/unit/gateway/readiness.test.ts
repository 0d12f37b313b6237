import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { createReadinessProbe } from '../../../src/gateway/readiness.ts';
import { listening } from '../../contract/servers.ts';
import { until, within } from '../../support/deadline.ts';

test('an expired certificate or a missing route fails readiness without a probe', async () => {
  const reason = async (expiresMs: number | undefined): Promise<string | null> => {
    const probe = createReadinessProbe(
      () => ({ epoch: 1, container: null }),
      () => expiresMs,
    );
    return (await probe()).reason;
  };
  assert.deepEqual(await Promise.all([0, Number.MAX_SAFE_INTEGER, undefined].map(reason)), ['certificate_expired', 'no_route', 'no_route']);
});

test('Jupyter is probed once per route and second, on a connection that is closed without reading the body', async (t) => {
  t.mock.method(performance, 'now', () => 0);
  // Without a timeout, only the probe itself can close the connection.
  t.mock.method(AbortSignal, 'timeout', () => t.signal);
  const sockets: Socket[] = [];
  const jupyter = createServer((socket) => {
    const status = sockets.push(socket.on('error', () => undefined)) === 1 ? 404 : 507;
    socket.once('data', () => socket.write(`HTTP/1.1 ${status} X\r\nContent-Length: 9\r\n\r\n`));
  });
  t.after(() => jupyter.close());
  let route: JupyterRoute = { epoch: 1, container: 'a', address: '127.0.0.1', port: await listening(jupyter) };
  const probe = createReadinessProbe(() => route);
  const reason = async (): Promise<string | null> => (await within('the probe', probe())).reason;
  assert.deepEqual([await reason(), await reason()], [null, null]);
  route = { ...route, epoch: 3 };
  assert.deepEqual([await reason(), sockets.length], ['storage_unwritable', 2]);
  await until('the connections are closed', () => sockets.every(({ destroyed }) => destroyed));
});
