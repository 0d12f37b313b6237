import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContainerReport } from '../../../../src/domain/containers/container-reports.ts';
import type { MemberStatus } from '../../../../src/domain/etcd/leadership.ts';
import { quorumLossOf } from '../../../../src/domain/etcd/quorum-advice.ts';

const report = (slot: number, hostname: string, phase: ContainerReport['phase'] = 'member'): ContainerReport => ({
  slot,
  phase,
  hostname,
  taskId: `t${slot}`,
  agentId: hostname,
  address: null,
  containerId: null,
  replaces: null,
  etcdStarted: true,
  why: '',
});
const status = (slot: number, raftIndex: string, isLearner = false): MemberStatus => ({
  taskId: `t${slot}`,
  memberId: String(slot + 1),
  leaderId: '0',
  raftTerm: '2',
  isLearner,
  raftIndex,
  revision: `${raftIndex}0`,
});
const reports = [report(0, 'a'), report(1, 'b'), report(2, 'c', 'outOfReach'), report(3, 'd', 'lost'), report(4, 'b')];

test('the survivor is the most up-to-date living voter, and only other hosts with an unresponsive member must stay off', () => {
  const loss = quorumLossOf(reports, [status(0, '9'), status(1, '10'), status(3, '11')]);
  assert.partialDeepStrictEqual(loss, { survivor: 't1', revision: '100' });
  assert.deepEqual(loss.hostsToKeepOff, ['c']);
});

test('a learner is no survivor', () => {
  assert.deepEqual(quorumLossOf(reports, [status(0, '9', true)]), { survivor: null, hostsToKeepOff: ['b', 'c'] });
});
