import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { StoreConnection } from '../../../../src/adapters/store/connection.ts';
import { awaitGateways } from '../../../../src/adapters/store/gateway-reports.ts';
import type { EtcdJsonClient } from '../../../../src/adapters/clients/etcd-json.ts';

const report = (id: string, epoch: number) => ({ key: id, value: JSON.stringify({ id, epoch, state: 'closed' }) });

/** Waits for epoch 2, with these keys in the store. */
async function waiting(keys: readonly object[] | Error, controller = new AbortController()) {
  const watches: Parameters<EtcdJsonClient['watch']>[] = [];
  const seen = { outcome: 'pending', stops: 0 };
  const etcd = {
    list: () => (keys instanceof Error ? Promise.reject(keys) : Promise.resolve({ keys, revision: '41' })),
    watch: (...args: Parameters<EtcdJsonClient['watch']>) => (watches.push(args), { stop: () => (seen.stops += 1) }),
  };
  awaitGateways({ etcd, key: { gateways: 'g/' } } as unknown as StoreConnection, 2, controller.signal).then(
    (reports) => (seen.outcome = reports.map(({ id }) => id).join()),
    (error: Error) => (seen.outcome = error.message),
  );
  await setImmediate();
  return { controller, watches, seen };
}

test('gateways that have already followed need no watch, and a malformed report is ignored', async () => {
  const { seen, watches, controller } = await waiting([report('a', 2), { key: 'x', value: '?' }]);
  assert.deepEqual([seen.outcome, watches, getEventListeners(controller.signal, 'abort')], ['a', [], []]);
});

test('the wait ends when the last gateway follows or loses its lease', async () => {
  const { seen, watches } = await waiting([report('a', 1), report('b', 1)]);
  const [, from, onEvents, onEnd] = watches[0] ?? assert.fail();
  assert.equal(from, '42');
  onEvents([{ type: 'put', ...report('a', 2) }]);
  await setImmediate();
  assert.equal(seen.outcome, 'pending');
  onEvents([{ type: 'delete', key: 'b', value: '' }]);
  onEnd('too late');
  await setImmediate();
  assert.deepEqual(seen, { outcome: 'a', stops: 1 });
});

test('a failed read, a broken watch and a cancellation each end the wait with their reason', async () => {
  const [unread, broken, cancelled] = await Promise.all([waiting(new Error('down')), waiting([report('a', 1)]), waiting([report('a', 1)])]);
  broken.watches[0]?.[3]('compacted');
  cancelled.controller.abort();
  await setImmediate();
  assert.match(unread.seen.outcome, /down/);
  assert.match(broken.seen.outcome, /compacted/);
  assert.match(cancelled.seen.outcome, /cancelled/);
  assert.equal(cancelled.seen.stops, 1);
});

test('a wait that was cancelled before it began watches nothing', async () => {
  const controller = new AbortController();
  controller.abort();
  const { seen, watches } = await waiting([report('a', 1)], controller);
  assert.match(seen.outcome, /cancelled/);
  assert.deepEqual(watches, []);
});
