import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withOrderedWrites, listedAfterChanges } from '../../../src/actors/ordered-calls.ts';
import type { ClusterStore, LaunchIntent } from '../../../src/ports/cluster-store.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';

const intent = (taskId: string): LaunchIntent => ({
  taskId,
  slot: 0,
  incarnation: 1,
  agentId: 'a',
  hostname: 'h',
  replaces: null,
  address: null,
  containerId: null,
  hostKeyFingerprint: null,
  etcdStarted: false,
  initialCluster: null,
});

/** A store whose writes stay pending until the test settles them through `pending`. */
function slowStore() {
  const calls: string[] = [];
  const pending: { resolve(): void; reject(error: Error): void }[] = [];
  const write =
    (what: string) =>
    (value: unknown): Promise<void> => {
      calls.push(`${what} ${JSON.stringify(typeof value === 'object' && value !== null && 'taskId' in value ? value.taskId : value)}`);
      return new Promise((resolve, reject) => pending.push({ resolve, reject }));
    };
  const store = {
    erase: () => write('erase')(null),
    load: () => write('load')(null),
    saveIntent: write('save'),
    deleteIntent: write('delete'),
    saveNames: write('names'),
    saveFrameworkId: write('id'),
  };
  return { calls, pending, store: withOrderedWrites(store as Partial<ClusterStore> as ClusterStore) };
}
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a record is deleted only after its write has finished, even if no caller awaited that', async () => {
  const { calls, pending, store } = slowStore();
  void store.saveIntent(intent('t1'));
  const deleted = store.deleteIntent('t1');
  await settled();
  assert.deepEqual(calls, ['save "t1"']);
  pending[0]?.resolve();
  await settled();
  assert.deepEqual(calls, ['save "t1"', 'delete "t1"']);
  pending[1]?.resolve();
  await deleted;
});

test('a failed write rejects for its caller and does not block the next one', async () => {
  const { calls, pending, store } = slowStore();
  const first = store.saveNames(['a', null]);
  const second = store.saveNames(['b', null]);
  const failure = assert.rejects(first, /away/);
  pending[0]?.reject(new Error('away'));
  await failure;
  await settled();
  assert.deepEqual(calls, ['names ["a",null]', 'names ["b",null]']);
  pending[1]?.resolve();
  await second;
});

test('the erase waits for all writes in flight', async () => {
  const { calls, pending, store } = slowStore();
  void store.saveNames(['a']);
  const failing = assert.rejects(store.saveIntent(intent('t1')), /away/);
  const erased = store.erase();
  await settled();
  assert.deepEqual(calls, ['names ["a"]', 'save "t1"']);
  pending[0]?.resolve();
  pending[1]?.reject(new Error('away'));
  await failing;
  await settled();
  assert.equal(calls.at(-1), 'erase null');
  pending[2]?.resolve();
  await erased;
});

test('a load waits for all writes in flight, which the actors that it replaces may have left', async () => {
  const { calls, pending, store } = slowStore();
  void store.saveIntent(intent('t1'));
  void store.saveNames(['a']);
  void store.load();
  for (const write of pending.slice(0, 2)) {
    await settled();
    assert.deepEqual(calls, ['save "t1"', 'names ["a"]']);
    write.resolve();
  }
  await settled();
  assert.equal(calls.at(-1), 'load null');
});

test('writes to different records do not wait for each other', async () => {
  const { calls, store } = slowStore();
  void store.saveIntent(intent('t1'));
  void store.deleteIntent('t2');
  void store.saveFrameworkId('F');
  await settled();
  assert.deepEqual(calls, ['save "t1"', 'delete "t2"', 'id "F"']);
});

test('listing the etcd members waits for the change in flight, even if it fails', async () => {
  const calls: string[] = [];
  const pending: { resolve(): void; reject(error: Error): void }[] = [];
  const etcd = listedAfterChanges({
    members: async () => {
      calls.push('list');
      return [];
    },
    addLearner: () => {
      calls.push('add');
      return new Promise((resolve, reject) => pending.push({ resolve, reject }));
    },
  } as Partial<EtcdCluster> as EtcdCluster);

  const added = assert.rejects(etcd.addLearner([], 'https://10.0.0.1:2380'), /away/);
  const listed = etcd.members([]);
  await settled();
  assert.deepEqual(calls, ['add']);
  pending[0]?.reject(new Error('away'));
  await Promise.all([added, listed]);
  await etcd.members([]);
  assert.deepEqual(calls, ['add', 'list', 'list']);
});
