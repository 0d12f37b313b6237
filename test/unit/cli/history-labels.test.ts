import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printHistory } from '../../../src/cli/commands/history.ts';
import type { Failover } from '../../../src/domain/monitoring/failovers.ts';
import { takeoverCause, withTakeover } from '../../../src/domain/monitoring/incidents.ts';
import type { Cluster } from '../../../src/targets/target.ts';

const failover: Failover = {
  atMs: 0,
  kind: 'failover',
  from: { taskId: 'lab-s0-g104-i1', agent: 'agent1' },
  to: { taskId: 'lab-s2-g104-i3', agent: null },
  epoch: 3,
  cause: 'lab-s0-g104-i1 is lost: TASK_FAILED: container 7c9e6679-7425-40de-944b-e07fc1f90ae7 exited',
  causeCode: 'container.lost',
  downtimeMs: 250,
  isLowerBound: false,
};

async function printed(json: boolean): Promise<string> {
  let text = '';
  const cluster = { name: 'lab', requireOperatorApi() {}, api: { call: async () => ({ failovers: [failover] }) } } as unknown as Cluster;
  await printHistory(cluster, { out: (part) => (text += part), err() {}, move() {}, json, quiet: false, redraw: false });
  return text;
}

test("history prints the inspector's labels, and its JSON keeps the task ids", async () => {
  assert.match(await printed(false), /lab-0 \(s0-i1\) on agent1 +lab-0 \(s2-i3\) +250 ms +lab-0 \(s0-i1\) is lost: .* 7c9e6679 exited/);
  assert.partialDeepStrictEqual(JSON.parse(await printed(true)), { failovers: [failover] });
});

test('the cause of a takeover does not rule out a planned restart, and a stored cause of 0.6.0 is not repeated', () => {
  assert.match(takeoverCause, /planned restart/);
  for (const cause of [takeoverCause, 'the active daemon stopped, and another one took over']) assert.equal(withTakeover(cause), cause);
  assert.equal(withTakeover('lab-0 is lost'), 'the active daemon stopped; lab-0 is lost');
});
