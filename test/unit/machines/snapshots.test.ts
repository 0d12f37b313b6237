import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, toPromise } from 'xstate';
import { Run } from '#model-tests';
import { defineSnapshotActors } from '../../../src/actors/node.actors.ts';
import type { ReachableNode } from '../../../src/domain/mesos/observations.ts';
import { snapshotsMachine } from '../../../src/machines/etcd/snapshots.machine.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import type { NodeShell } from '../../../src/ports/node-shell.ts';

test('a snapshot that starts while no container runs fails without opening a connection', async () => {
  const run = new Run(snapshotsMachine, undefined);
  run.make({ kind: 'event', event: { type: 'nodes.changed', nodes: [{ taskId: 'a', address: '10.0.0.1' }] } });
  run.make({ kind: 'answer', id: 'listSnapshots', output: { kept: [], ageMs: null } });
  run.make({ kind: 'event', event: { type: 'nodes.changed', nodes: [] } });
  const { started } = run.make({ kind: 'event', event: { type: 'etcd.snapshot' } });

  const shell = { saveSnapshot: () => assert.fail('it connected') } as unknown as NodeShell;
  const actor = createActor(defineSnapshotActors(shell, {} as EtcdCluster, () => 0).saveSnapshot, { input: started[0]?.input as never });
  await assert.rejects(toPromise(actor.start()), { code: 'REGENT_ETCD_UNREACHABLE' });
});

/** The sources of four snapshots in a row that all fail. */
function sourcesWhile(healthy: readonly string[]): readonly unknown[] {
  const voters = ['lost', 'survivor', 'leader'];
  const nodes = ['learner', ...voters].map((taskId, k) => ({ taskId, address: `10.0.0.${k + 1}` }));
  const run = new Run(snapshotsMachine, undefined);
  run.make({ kind: 'event', event: { type: 'etcd.identified', clusterId: '', leader: 'leader' } });
  run.make({ kind: 'event', event: { type: 'nodes.changed', nodes } });
  run.make({ kind: 'answer', id: 'listSnapshots', output: { kept: [], ageMs: 0 } });
  run.make({ kind: 'event', event: { type: 'etcd.observed', healthy, voters, isSeeding: false } });
  return Array.from({ length: 4 }, () => {
    const { started } = run.make({ kind: 'event', event: { type: 'etcd.snapshot' } });
    run.make({ kind: 'fail', id: 'saveSnapshot' });
    return (started[0]?.input as { node: ReachableNode } | undefined)?.node.taskId;
  });
}

test('the leader takes the snapshots while it is healthy, and without a quorum the voters take turns', () => {
  assert.deepEqual(sourcesWhile(['survivor', 'leader']), ['leader', 'leader', 'leader', 'leader']);
  assert.deepEqual(sourcesWhile(['survivor']), ['survivor', 'survivor', 'survivor', 'survivor']);
  assert.deepEqual(sourcesWhile([]), ['leader', 'lost', 'survivor', 'leader']);
});
