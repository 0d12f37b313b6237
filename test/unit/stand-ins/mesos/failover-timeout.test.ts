import assert from 'node:assert/strict';
import { test } from 'node:test';
import { frameworkOf } from '../../../../src/daemon/framework.ts';
import { Master } from '../../../../src/stand-ins/mesos/master/master.ts';

const dayMs = 86_400_000;

test("Regent's framework outlasts a pause of a year, and is removed after its failover timeout", (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const master = new Master({ ip: '127.0.0.1', port: 5050, allocationIntervalMs: 20, agentLostAfterMs: 100, saveAgents: () => undefined });
  const stream = { streamId: 's', send: () => undefined, end: () => undefined };
  const framework = master.frameworks.subscribe({ ...frameworkOf({ name: 'f', mesosRoles: ['*'] }) }, [], stream);
  assert.ok(framework);
  master.frameworks.disconnected(framework, 's');
  const stateAfter = (days: number): unknown => {
    for (let day = 0; day < days; day++) t.mock.timers.tick(dayMs);
    return master.frameworks.find(framework.id, 's');
  };
  assert.equal(stateAfter(365), 'Framework is not subscribed');
  assert.equal(stateAfter(3_650), 'Framework cannot be found');
});
