/** The calls that the failover's actors make to the store, etcd and the containers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EtcdOrigin } from '../../../src/actors/etcd-origin.ts';
import { defineFailoverActors } from '../../../src/actors/failover.actors.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import type { JupyterRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import type { ServingLease } from '../../../src/domain/jupyter/serving-lease.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import type { NodeShell } from '../../../src/ports/node-shell.ts';
import { ask, follow, recordingPort } from './actors.ts';

const nodes = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
const [leader] = nodes;
const open: JupyterRoute = { epoch: 7, container: 'a', address: '10.0.0.1', port: 8888 };
const closed: JupyterRoute = { epoch: 8, container: null, last: { container: 'a', address: '10.0.0.1' } };

const actorsOf = (ports) => defineFailoverActors(ports, undefined, new EtcdOrigin(), undefined);

test('the route closes under the next epoch, replacing the expected route', async () => {
  const { port, calls } = recordingPort<ClusterStore>();
  assert.deepEqual(await ask(actorsOf({ store: port }).closeRoute, { expected: open }), closed);
  assert.deepEqual(calls, [['replaceRoute', open, closed]]);
});

test('the route opens under the next epoch, and only if it is closed', async () => {
  const { port, calls } = recordingPort<ClusterStore>();
  const target = { taskId: 'b', address: '10.0.0.2' };
  const next = { epoch: 9, container: 'b', address: '10.0.0.2', port: 8888 };
  assert.deepEqual(await ask(actorsOf({ store: port }).openRoute, { expected: closed, target }), next);
  assert.deepEqual(calls, [['replaceRoute', closed, next]]);
  await assert.rejects(ask(actorsOf({ store: port }).openRoute, { expected: open, target }), /close it first/);
});

test('a write that the store rejects fails the actor', async () => {
  const { port } = recordingPort<ClusterStore>({
    replaceRoute: () => Promise.reject(new Error('another epoch stands')),
  });
  await assert.rejects(ask(actorsOf({ store: port }).closeRoute, { expected: open }), /another epoch stands/);
});

test('the actor waits until the store reports that the gateways have confirmed the epoch', async () => {
  let followed: (reports: readonly never[]) => void = () => undefined;
  const { port, calls } = recordingPort<ClusterStore>({ awaitGateways: () => new Promise((resolve) => (followed = resolve)) });
  let isDone = false;
  const asked = ask(actorsOf({ store: port }).awaitGateways, { epoch: 8 }).then(() => (isDone = true));
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls, [['awaitGateways', 8]]);
  assert.ok(!isDone);
  followed([]);
  await asked;
});

test('the serving lease is written only if its holder differs, and against the revision that was read', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({ readLease: () => Promise.resolve({ holder: 'a', revision: '7' }) });
  await ask(actorsOf({ etcd: port }).grantLease, { leader, holder: 'a' });
  assert.deepEqual(calls, [['readLease', [leader]]]);
  await ask(actorsOf({ etcd: port }).grantLease, { leader, holder: null });
  assert.deepEqual(calls.at(-1), ['grantLease', [leader], null, '7']);
});

test("the serving lease is written without a read after this daemon's own write, and read again after a conflict", async () => {
  let right: ServingLease = { holder: null, revision: '7' };
  let isLost = false;
  const { port, calls } = recordingPort<EtcdCluster>({
    readLease: () => Promise.resolve(right),
    grantLease: (_, holder, revision) => {
      if (revision !== right.revision) return Promise.reject(new RegentError('REGENT_ETCD_NOT_YET', 'given meanwhile'));
      right = { holder, revision: String(Number(revision) + 1) };
      return isLost ? Promise.reject(new RegentError('REGENT_ETCD_UNREACHABLE', 'no answer')) : Promise.resolve(right.revision);
    },
  });
  const actor = actorsOf({ etcd: port }).grantLease;
  const give = async (holder: string | null): Promise<readonly string[]> => {
    const before = calls.length;
    await ask(actor, { leader, holder }).catch(() => undefined);
    return calls.slice(before).map(([name]) => name);
  };
  assert.deepEqual(await give('a'), ['readLease', 'grantLease']);
  assert.deepEqual(await give('b'), ['grantLease']);
  right = { holder: 'c', revision: '40' };
  assert.deepEqual(await give('a'), ['grantLease', 'readLease', 'grantLease']);
  isLost = true;
  assert.deepEqual(await give('b'), ['grantLease']);
  isLost = false;
  // The outcome of that write is unknown. Writing again changes the revision, so a delayed write can no longer apply.
  assert.deepEqual(await give('b'), ['readLease', 'grantLease']);
  assert.equal(right.holder, 'b');
  assert.equal(await ask(actor, { leader, holder: 'b' }), null, 'the first read found no holder');
});

test('a Jupyter in an unreachable container counts as neither stopped nor running', async () => {
  const failing = (code: `REGENT_${string}`): NodeShell =>
    recordingPort<NodeShell>({ stopJupyter: () => Promise.reject(new RegentError(code, 'no')) }).port;
  assert.equal(await ask(actorsOf({ shell: failing('REGENT_NODE_UNREACHABLE') }).stopJupyter, { node: nodes[0] }), 'unreachable');
  await assert.rejects(ask(actorsOf({ shell: failing('REGENT_NODE_FAILED') }).stopJupyter, { node: nodes[0] }), {
    code: 'REGENT_NODE_FAILED',
  });
});

test('Jupyter is started, stopped and probed in the given container', async () => {
  const { port, calls } = recordingPort<NodeShell>({ probeJupyter: () => Promise.resolve('unresponsive') });
  await ask(actorsOf({ shell: port }).startJupyter, { node: nodes[1], roster: null });
  await ask(actorsOf({ shell: port }).stopJupyter, { node: nodes[1] });
  assert.equal(await ask(actorsOf({ shell: port }).probeJupyter, { node: nodes[2] }), 'unresponsive');
  assert.deepEqual(calls, [
    ['startJupyter', nodes[1], undefined],
    ['stopJupyter', nodes[1]],
    ['probeJupyter', nodes[2]],
  ]);
});

test('a grant that is stopped while it reads the serving lease does not write it', async () => {
  const { port, calls } = recordingPort<EtcdCluster>({ readLease: () => Promise.resolve({ holder: 'a', revision: '7' }) });
  follow(actorsOf({ etcd: port }).grantLease, { leader, holder: 'b' }).stop();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls, [['readLease', [leader]]]);
});

test("a grant names the lease's first holder until this daemon starts a Jupyter, and then that Jupyter's container", async () => {
  const { port: etcd } = recordingPort<EtcdCluster>({ readLease: () => Promise.resolve({ holder: 'a', revision: '7' }) });
  const { grantLease, startJupyter } = actorsOf({ etcd, shell: recordingPort<NodeShell>().port });
  assert.deepEqual([await ask(grantLease, { leader, holder: 'c' }), await ask(grantLease, { leader, holder: 'b' })], ['a', 'a']);
  await ask(startJupyter, { node: nodes[1], roster: null });
  assert.equal(await ask(grantLease, { leader, holder: 'c' }), 'b');
});
