/** The start of a local cluster whose infra etcd is slow. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { createCalicoDatastore } from '../../../../src/adapters/calico/datastore.ts';
import { EtcdError } from '../../../../src/adapters/clients/etcd-json.ts';
import { retryUnanswered } from '../../../../src/modes/local/host/service-logs.ts';

const cluster = { name: `slow${process.pid}`, runDir: '/nonexistent', logDir: '/nonexistent' };

test('a step whose request timed out is repeated', async (context) => {
  const silent = createServer().listen(0, '127.0.0.1');
  context.after(() => silent.close().closeAllConnections());
  await once(silent, 'listening');
  const calico = createCalicoDatastore([`http://127.0.0.1:${(silent.address() as AddressInfo).port}`], 20);
  let attempts = 0;
  await retryUnanswered(cluster, () => ((attempts += 1) === 1 ? calico.clear() : Promise.resolve()));
  assert.equal(attempts, 2);
});

test('a step that etcd refused, or that failed otherwise, is not repeated', async (context) => {
  for (const error of [new EtcdError('refused', { refusal: 'database space exceeded' }), new Error('no such file')]) {
    const step = context.mock.fn(() => Promise.reject(error));
    await assert.rejects(retryUnanswered(cluster, step), error);
    assert.equal(step.mock.callCount(), 1);
  }
});
