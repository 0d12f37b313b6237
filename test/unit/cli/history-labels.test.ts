import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printHistory } from '../../../src/cli/commands/history.ts';
import type { Failover } from '../../../src/domain/monitoring/failovers.ts';
import { daemonStopped, detailsOf, type Incident } from '../../../src/domain/monitoring/incidents.ts';
import type { Cluster } from '../../../src/operations/target.ts';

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

async function printed(json: boolean, incidents: readonly Incident[] = [], shown = failover): Promise<string> {
  let text = '';
  const cluster = {
    name: 'lab',
    api: { call: async () => ({ failovers: [{ ...shown, incident: 1 }], incidents }) },
  } as unknown as Cluster;
  await printHistory(cluster, { out: (part) => (text += part), err() {}, move() {}, json, quiet: false, redraw: false });
  return text;
}

test("history prints the inspector's labels, and its JSON keeps the task ids", async () => {
  assert.match(
    await printed(false),
    /lab-0 \(s0-i1\) on agent1 +lab-0 \(s2-i3\) +250 ms +the leader lab-0 \(s0-i1\) is lost: .* 7c9e6679 exited/,
  );
  assert.partialDeepStrictEqual(JSON.parse(await printed(true)), { failovers: [failover] });
});

const entry: Incident = {
  id: 1,
  startMs: 0,
  endMs: 900,
  outcome: 'recovered',
  cause: '',
  causeCode: null,
  hostnames: {},
  downtimeMs: 250,
  hasGap: true,
  recordingBytes: 0,
};

test('the cause of a takeover does not rule out a planned restart, and a stored cause of 0.6.0 is not repeated', () => {
  const faultsOf = (cause: string) => detailsOf({ ...entry, cause }).faults.map(({ sentence }) => sentence);
  assert.match(daemonStopped(undefined), /planned restart/);
  for (const cause of [daemonStopped(undefined), 'the active daemon stopped, and another one took over'])
    assert.deepEqual(faultsOf(cause), [cause]);
  assert.deepEqual(faultsOf('lab-0 is lost'), ['the active daemon stopped', 'lab-0 is lost']);
});

test("history adds a row for the faults of an incident that are not its failover's cause", async () => {
  const hostnames = { 'lab-s0-g104-i1': 'lab-0', 'lab-s1-g104-i1': 'lab-1' };
  const fault = (sentence: string) => ({ atMs: 0, code: null, sentence, hostnames, agents: {} });
  const outage = { startMs: 0, downtimeMs: 250, isLowerBound: false, cause: fault(failover.cause), daemonWaitMs: 0 };
  const faults = [daemonStopped(false), 'lab-s1-g104-i1 is lost', failover.cause].map(fault);
  assert.match(
    await printed(false, [{ ...entry, faults, outages: [{ ...outage, isLowerBound: true, daemonWaitMs: 200 }] }]),
    / 1 +failover .* at least 250 ms .* exited, and at least 200 ms of waiting for a daemon\n.* 1 +takeover +- +- +- +the active daemon stopped unexpectedly; the follower lab-1 \(s1-i1\) is lost\n/,
  );
  for (const only of [entry, { ...entry, faults: faults.slice(2), outages: [outage] }])
    assert.equal(await printed(false, [only]), await printed(false));
});

test('a failover has the cause and the downtime of its outage', async () => {
  const cause = { atMs: 0, code: null, sentence: 'Jupyter exited', hostnames: {}, agents: {} };
  const incident = { ...entry, faults: [cause], outages: [{ startMs: 0, downtimeMs: 2_500, isLowerBound: false, cause, daemonWaitMs: 0 }] };
  const text = await printed(false, [incident], { ...failover, cause: 'etcd elected another leader', causeCode: null });
  assert.match(text, /CAUSE\n.* failover .* 2\.5 s +Jupyter exited\n$/);
});
