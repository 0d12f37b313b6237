/** The calls that the actors make to the containers, and their order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineContainerActors, defineProbeStorageActor, definePublishNamesActor } from '../../../src/actors/node.actors.ts';
import { EtcdOrigin } from '../../../src/actors/etcd-origin.ts';
import { etcdLimits } from '../../../src/domain/etcd/etcd-limits.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import type { Node, NodeShell } from '../../../src/ports/node-shell.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import { ask, recordingPort } from './actors.ts';

const nodes: readonly Node[] = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
const names = ['a', 'b', 'c'];

test('hostnames are stored first, and then written to each container', async () => {
  const store = recordingPort<ClusterStore>();
  const shell = recordingPort<NodeShell>({ writeHosts: () => (assert.equal(store.calls.length, 1), Promise.resolve()) });
  const published = await ask(definePublishNamesActor(shell.port, store.port), { names, table: 'the table', nodes });
  assert.deepEqual(store.calls, [['saveNames', names]]);
  assert.deepEqual(
    shell.calls,
    nodes.map((node) => ['writeHosts', node, 'the table']),
  );
  assert.deepEqual(published, { table: 'the table', written: names, publishErrors: [] });
});

test('a container whose write fails is not listed as having the hosts table', async () => {
  const { port } = recordingPort<NodeShell>({
    writeHosts: ({ taskId }: Node) => (taskId === 'b' ? Promise.reject(new Error('no connection')) : Promise.resolve()),
  });
  assert.deepEqual(await ask(definePublishNamesActor(port, recordingPort<ClusterStore>().port), { names, table: 'the table', nodes }), {
    table: 'the table',
    written: ['a', 'c'],
    publishErrors: [],
  });
  const full = recordingPort<NodeShell>({
    writeHosts: () => Promise.reject(new RegentError('REGENT_NODE_FAILED', 'Operation not permitted')),
  });
  assert.deepEqual(
    await ask(definePublishNamesActor(full.port, recordingPort<ClusterStore>().port), {
      names,
      table: 'the table',
      nodes: nodes.slice(0, 1),
    }),
    { table: 'the table', written: [], publishErrors: ['Operation not permitted'] },
  );
});

test('hostnames that cannot be stored reach no container', async () => {
  const store = recordingPort<ClusterStore>({ saveNames: () => Promise.reject(new Error('deposed')) });
  const shell = recordingPort<NodeShell>();
  await assert.rejects(ask(definePublishNamesActor(shell.port, store.port), { names, table: 'the table', nodes }), /deposed/);
  assert.deepEqual(shell.calls, []);
});

function containerActors(shell: NodeShell, etcd = recordingPort<EtcdCluster>().port, store = recordingPort<ClusterStore>().port) {
  const task = { clusterName: 'token', memMillis: 512_000, cpusMillis: 500 };
  return defineContainerActors({ shell, etcd, store }, task, { heartbeatMs: 50, electionMs: 500 }, new EtcdOrigin());
}

test('cleaning up a lost container discards its connections and its intent', async () => {
  const [store, shell, etcd] = [recordingPort<ClusterStore>(), recordingPort<NodeShell>(), recordingPort<EtcdCluster>()];
  const actor = containerActors(shell.port, etcd.port, store.port).cleanUp;
  await ask(actor, { taskId: 'a', node: nodes[0], containerId: null });
  assert.deepEqual([shell.calls, etcd.calls, store.calls], [[['forget', nodes[0]]], [['forget', '10.0.0.1']], [['deleteIntent', 'a']]]);
  await ask(actor, { taskId: 'b', node: null, containerId: null });
  assert.deepEqual([shell.calls.length, store.calls.at(-1)], [1, ['deleteIntent', 'b']]);
});

test('an unreachable container says nothing about the storage, but a failed probe does', async () => {
  const probe = (error: Error): Promise<unknown> =>
    ask(defineProbeStorageActor(recordingPort<NodeShell>({ probeStorage: () => Promise.reject(error) }).port), { node: nodes[0] });
  assert.equal(await ask(defineProbeStorageActor(recordingPort<NodeShell>().port), { node: nodes[0] }), 'available');
  assert.equal(await probe(new RegentError('REGENT_NODE_UNREACHABLE', 'no connection')), 'unreachable');
  await assert.rejects(probe(new RegentError('REGENT_NODE_FAILED', 'Transport endpoint is not connected')), /Transport endpoint/);
});

test('etcd starts with the task id as its name, and with the given membership', async () => {
  const { port, calls } = recordingPort<NodeShell>({ startEtcd: () => Promise.resolve(null) });
  await ask(containerActors(port).startEtcd, {
    node: nodes[0],
    initialCluster: 'a=https://10.0.0.1:2380',
    initialClusterState: 'new',
  });
  assert.deepEqual(calls, [
    [
      'startEtcd',
      nodes[0],
      {
        name: 'a',
        initialCluster: 'a=https://10.0.0.1:2380',
        initialClusterState: 'new',
        clusterToken: 'token-of-a',
        heartbeatMs: 50,
        electionMs: 500,
        limits: etcdLimits(512),
        cpus: 1,
      },
    ],
  ]);
});

test('provisioning passes the expected host key to the shell, and returns the pinned one', async () => {
  const { port, calls } = recordingPort<NodeShell>({ provision: () => Promise.resolve({ hostKeyFingerprint: 'SHA256:1' }) });
  const asked = { expectedFingerprint: 'SHA256:1', keepsJupyter: false };
  assert.deepEqual(await ask(containerActors(port).provision, { node: nodes[0], ...asked }), { hostKeyFingerprint: 'SHA256:1' });
  assert.deepEqual(calls, [['provision', nodes[0], asked]]);
});
