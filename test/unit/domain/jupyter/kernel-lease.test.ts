import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isFenced,
  isNewerVersion,
  isSameRoster,
  mayRunKernels,
  runsUntilMs,
  type Roster,
} from '../../../../src/domain/jupyter/kernel-lease.ts';
import { defaultCommands, withKernelWait } from '../../../../src/domain/changes/operator-commands.ts';
import { servingLeaseMs } from '../../../../src/domain/jupyter/serving-lease.ts';

const roster: Roster = { placement: 'leader', hosts: [{ taskId: 'a', address: '10.0.0.1', accepts: false }] };

test('the kernel lease counts from the request, and only a confirmation extends it', () => {
  assert.equal(runsUntilMs(500, 100, true), 100 + servingLeaseMs);
  assert.equal(runsUntilMs(500, 100, false), 500);
});

test('a member may run kernels until it is lost, however unreachable it is', () => {
  for (const phase of ['launching', 'member', 'ending', 'outOfReach', 'condemned', 'abandoned'] as const)
    assert.ok(mayRunKernels({ phase, etcdStarted: true }), phase);
  assert.ok(!mayRunKernels({ phase: 'lost', etcdStarted: true }));
  assert.ok(!mayRunKernels({ phase: 'condemned', etcdStarted: false }));
});

test('only a container that has left the roster is fenced', () => {
  assert.deepEqual([isFenced(roster, 'a'), isFenced(roster, 'b')], [false, true]);
});

test("a later daemon's roster is newer than any of an earlier one", () => {
  assert.deepEqual([isNewerVersion([2, 1], [1, 9]), isNewerVersion([1, 9], [2, 1]), isNewerVersion([1, 1], [1, 1])], [true, false, false]);
});

test('a roster differs by placement, hosts and whether they accept kernels', () => {
  assert.ok(isSameRoster(roster, structuredClone(roster)));
  const accepting = roster.hosts.map((host) => ({ ...host, accepts: true }));
  for (const other of [null, { ...roster, placement: 'spread' }, { ...roster, hosts: [] }, { ...roster, hosts: accepting }] as const)
    assert.ok(!isSameRoster(roster, other));
});

test('each kind of removal has its own wait for kernels, which a command without one resets', () => {
  const both = withKernelWait(withKernelWait(defaultCommands, 'drain', 5), 'rollout', 0);
  assert.deepEqual(both.kernelWaitsMs, { drain: 5, rollout: 0 });
  assert.deepEqual(withKernelWait(withKernelWait(both, 'drain', undefined), 'rollout', undefined), defaultCommands);
});
