/** The calls that the actors make to the store, and their order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  defineDaemonLeaseActors,
  defineCloseRouteActor,
  defineAwaitGatewaysActor,
  defineOpenRouteActor,
  defineSaveFrameworkIdActor,
} from '../../../src/actors/store.actors.ts';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import { ask, follow, recordingPort } from './actors.ts';

const open: JupyterRoute = { epoch: 7, container: 'a', address: '10.0.0.1', port: 8888 };
const closed: JupyterRoute = { epoch: 8, container: null, last: { container: 'a', address: '10.0.0.1' } };

test('the route closes under the next epoch, replacing the expected route', async () => {
  const { port, calls } = recordingPort<ClusterStore>();
  assert.deepEqual(await ask(defineCloseRouteActor(port), { expected: open }), closed);
  assert.deepEqual(calls, [['replaceRoute', open, closed]]);
});

test('the route opens under the next epoch, and only if it is closed', async () => {
  const { port, calls } = recordingPort<ClusterStore>();
  const target = { taskId: 'b', address: '10.0.0.2' };
  const next = { epoch: 9, container: 'b', address: '10.0.0.2', port: 8888 };
  assert.deepEqual(await ask(defineOpenRouteActor(port), { expected: closed, target }), next);
  assert.deepEqual(calls, [['replaceRoute', closed, next]]);
  await assert.rejects(ask(defineOpenRouteActor(port), { expected: open, target }), /close it first/);
});

test('a write that the store rejects fails the actor', async () => {
  const { port } = recordingPort<ClusterStore>({
    replaceRoute: () => Promise.reject(new Error('another epoch stands')),
    saveFrameworkId: () => Promise.reject(new Error('deposed')),
  });
  await assert.rejects(ask(defineCloseRouteActor(port), { expected: open }), /another epoch stands/);
  await assert.rejects(ask(defineSaveFrameworkIdActor(port), { frameworkId: 'F-1' }), /deposed/);
});

test('the actor waits until the store reports that the gateways have confirmed the epoch', async () => {
  let followed: (reports: readonly never[]) => void = () => undefined;
  const { port, calls } = recordingPort<ClusterStore>({ awaitGateways: () => new Promise((resolve) => (followed = resolve)) });
  let isDone = false;
  const asked = ask(defineAwaitGatewaysActor(port), { epoch: 8 }).then(() => (isDone = true));
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls, [['awaitGateways', 8]]);
  assert.ok(!isDone);
  followed([]);
  await asked;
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
