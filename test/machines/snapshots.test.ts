import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, toPromise } from 'xstate';
import { Run } from '#model-tests';
import { defineSaveSnapshotActor } from '../../src/actors/node.actors.ts';
import { snapshotsMachine } from '../../src/machines/snapshots.machine.ts';
import type { NodeShell } from '../../src/ports/node-shell.ts';

test('a snapshot that starts while no container runs fails without opening a connection', async () => {
  const run = new Run(snapshotsMachine, undefined);
  run.make({ kind: 'event', event: { type: 'nodes.changed', nodes: [{ taskId: 'a', address: '10.0.0.1' }] } });
  run.make({ kind: 'answer', id: 'listSnapshots', output: { kept: [], ageMs: null } });
  run.make({ kind: 'event', event: { type: 'nodes.changed', nodes: [] } });
  const { started } = run.make({ kind: 'event', event: { type: 'etcd.snapshot' } });

  const shell = { saveSnapshot: () => assert.fail('it connected') } as unknown as NodeShell;
  const actor = createActor(defineSaveSnapshotActor(shell), { input: started[0]?.input as never });
  await assert.rejects(toPromise(actor.start()), { code: 'REGENT_ETCD_UNREACHABLE' });
});
