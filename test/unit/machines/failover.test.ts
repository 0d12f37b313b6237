/** Step-by-step tests of the failover statechart, for cases in which order and timing matter. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failoverMachine } from '../../../src/machines/failover/failover.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import { Run } from '#model-tests';

test('the fencing delay of a Jupyter that does not stop runs once, however often the leader changes meanwhile', () => {
  const run = new Run(failoverMachine, { route: { epoch: 8, container: null, last: { container: 'a', address: '10.0.0.1' } } });
  const lead = (taskId: string): void => {
    run.make({ kind: 'event', event: { type: 'leader.changed', leader: { taskId, address: `address of ${taskId}` } } });
    run.make({ kind: 'answer', id: 'grantLease', output: null });
  };
  run.make({ kind: 'answer', id: 'awaitGateways', output: undefined });
  lead('b');
  run.make({ kind: 'wait', eventType: 'xstate.after.stopJupyterMs.failover.fencingOldJupyter.oldJupyter.running.stopping' });
  lead('c');
  const { atMs, started } = run.make({
    kind: 'wait',
    eventType: 'xstate.after.leaseExpiryMs.failover.fencingOldJupyter.oldLease.expiring',
  });
  assert.deepEqual([atMs, started.map(({ slot }) => slot)], [limits.leaseExpiryMs, ['startJupyter']]);
});
