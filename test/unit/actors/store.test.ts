/** The calls that the actors make to the store, and their order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineDaemonLeaseActors, defineSaveFrameworkIdActor } from '../../../src/actors/store.actors.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import { ask, follow, recordingPort } from './actors.ts';

test('a write that the store rejects fails the actor', async () => {
  const { port } = recordingPort<ClusterStore>({ saveFrameworkId: () => Promise.reject(new Error('deposed')) });
  await assert.rejects(ask(defineSaveFrameworkIdActor(port), { frameworkId: 'F-1' }), /deposed/);
});

test('a daemon is notified that it is deposed, even if that happened before it began to watch', async () => {
  let depose: (why: string) => void = () => undefined;
  const { port } = recordingPort<ClusterStore>({
    acquireLease: ({ onDeposed }: { onDeposed: (why: string) => void }) => {
      depose = onDeposed;
      return Promise.resolve();
    },
  });
  const { acquireLease, watchLease } = defineDaemonLeaseActors(port);
  await ask(acquireLease, {});
  const early = follow(watchLease, {});
  assert.deepEqual(early.sent, []);
  depose('the lease expired');
  assert.deepEqual(early.sent, [{ type: 'daemon.deposed', why: 'the lease expired' }]);
  early.stop();
  const late = follow(watchLease, {});
  assert.deepEqual(late.sent, [{ type: 'daemon.deposed', why: 'the lease expired' }]);
  late.stop();
  depose('again');
  assert.equal(late.sent.length, 1);
});
