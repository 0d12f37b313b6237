import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import type { DaemonContext } from '../../../src/daemon/context.ts';
import { watchCluster } from '../../../src/daemon/notifications/watch.ts';
import type { HostStatus } from '../../../src/domain/monitoring/host-health.ts';
import { emptyOutbox } from '../../../src/domain/notifications/outbox.ts';

test('a full server is a problem at once, a lost one after a minute, and a drained one never', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const daemon = {
    scheduler: {},
    incident: { faults: () => [] },
    status: () => ({ tags: [], containers: [], drained: ['c'], waitingFor: ['no offer'] }),
    facts: () => ({ storage: 'available' }),
  };
  const hosts = [{ name: 'a', report: { freeMib: 100 } }, ...['b', 'c'].map((name) => ({ name, report: null }))] as HostStatus[];
  const find = watchCluster(daemon as unknown as DaemonContext, async () => hosts);
  const problems = (): readonly string[] =>
    Object.values(find(emptyOutbox(0))).flatMap((topic) =>
      Object.values(topic).flatMap(({ problem }) => problem?.detail ?? problem?.title ?? []),
    );
  assert.deepEqual(problems(), []);
  await settled();
  assert.deepEqual(problems(), ['a: 100 MiB free']);
  nowMs = 60_000;
  assert.deepEqual(problems(), ['a: 100 MiB free', 'The host "b" is unreachable']);
  nowMs = 600_000;
  assert.ok(problems().includes('no offer'), 'a cluster that does not repair itself is reported too');
});

test("a lost quorum and a cluster that is not repaired are reported with their incident's faults", (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const faults = [0, 1].map((slot) => {
    const taskId = `lab-s${slot}-g1-i1`;
    return { sentence: `${taskId} is lost`, hostnames: { [taskId]: `lab-${slot}` }, agents: { [taskId]: 'agent1' } };
  });
  let status: object = {};
  const daemon = {
    scheduler: {},
    incident: { faults: () => faults },
    status: () => ({ containers: [], waitingFor: ['no offer'], tags: [], ...status }),
    facts: () => ({}),
  };
  const find = watchCluster(daemon as unknown as DaemonContext, async () => []);
  const detailOf = (subject: string): unknown => find(emptyOutbox(0))['cluster']?.[subject]?.problem?.detail;
  const both = 'the leader lab-0 (agent1) is lost; the follower lab-1 (agent1) is lost';
  assert.equal(detailOf('repair'), undefined);
  nowMs = 600_000;
  assert.equal(detailOf('repair'), `no offer. Cause: ${both}`);
  status = { quorumLoss: {} };
  assert.equal(detailOf('quorum'), both);
});

test("a refusal by Mesos is a problem after a minute, in Mesos' own words", (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  let status: object = { mesosRefusal: 'Not authorized' };
  const daemon = { scheduler: {}, status: () => ({ containers: [], waitingFor: [], tags: [], ...status }), facts: () => ({}) };
  const find = watchCluster(daemon as unknown as DaemonContext, async () => []);
  const finding = (): unknown => find(emptyOutbox(0))['cluster']?.['mesos'];
  assert.deepEqual(finding(), {});
  nowMs = 60_000;
  assert.partialDeepStrictEqual(finding(), { problem: { code: 'mesos.refused', detail: 'Not authorized' } });
  status = {};
  assert.deepEqual(finding(), {});
  status = { tags: ['subscribed'] };
  assert.partialDeepStrictEqual(finding(), { recovery: { code: 'mesos.recovered' } });
});
