import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ContainerReport } from '../../../../src/domain/containers/container-reports.ts';
import {
  avoidedAgents,
  penaltyOf,
  noteOutcome,
  agentAvoidedEvent,
  type LaunchFailuresByAgent,
} from '../../../../src/domain/mesos/launch-failures.ts';

type Phase = ContainerReport['phase'];

/** Simulates a new launch on agent1 that reports each of the phases in turn. */
function launchThrough(
  troubles: LaunchFailuresByAgent,
  phases: readonly Phase[],
  more: Partial<ContainerReport> = {},
): LaunchFailuresByAgent {
  const reportOf = (phase: Phase): ContainerReport => ({
    slot: 0,
    taskId: `c-s0-g1-i${counter}`,
    phase,
    agentId: 'a1',
    hostname: 'agent1',
    address: null,
    containerId: null,
    replaces: null,
    etcdStarted: false,
    why: 'the network is broken',
    ...more,
  });
  counter += 1;
  return phases.reduce<{ troubles: LaunchFailuresByAgent; before: ContainerReport | undefined }>(
    (known, phase) => ({ troubles: noteOutcome(known.troubles, known.before, reportOf(phase)), before: reportOf(phase) }),
    { troubles, before: undefined },
  ).troubles;
}
let counter = 0;

const lost: readonly Phase[] = ['launching', 'lost'];
const condemned: readonly Phase[] = ['launching', 'provisioning', 'condemned', 'lost'];
const joined: readonly Phase[] = ['launching', 'provisioning', 'joining', 'member'];

describe('an agent', () => {
  test('is avoided after two consecutive launches on it were lost', () => {
    const once = launchThrough({}, lost);
    assert.deepEqual(avoidedAgents(once), []);
    const twice = launchThrough(once, ['launching', 'provisioning', 'lost']);
    assert.deepEqual(avoidedAgents(twice), ['a1']);
    assert.deepEqual(agentAvoidedEvent(twice['a1'] ?? assert.fail()).fields, {
      agent: 'agent1',
      failures: 2,
      reason: 'the network is broken',
    });
  });

  test('is avoided immediately after a container was condemned, which counts as one failure', () => {
    const troubles = launchThrough({}, condemned);
    assert.deepEqual(avoidedAgents(troubles), ['a1']);
    assert.deepEqual(agentAvoidedEvent(troubles['a1'] ?? assert.fail()).fields, {
      agent: 'agent1',
      failures: 1,
      reason: 'the network is broken',
    });
  });

  test('gets a higher penalty with each failed launch', () => {
    const troubles = launchThrough(launchThrough({}, condemned), lost);
    assert.ok(penaltyOf(troubles, 'a1') > penaltyOf(launchThrough({}, condemned), 'a1'));
    assert.equal(penaltyOf(troubles, 'a2'), 0);
  });

  test('is no longer avoided once a container launched on it becomes a member', () => {
    assert.deepEqual(launchThrough(launchThrough({}, condemned), joined), {});
    assert.deepEqual(avoidedAgents(launchThrough(launchThrough(launchThrough({}, lost), joined), lost)), []);
  });

  test('is not blamed for the loss of a member, including one that this daemon adopted', () => {
    assert.deepEqual(launchThrough({}, [...joined, 'condemned', 'lost']), {});
    assert.deepEqual(launchThrough({}, ['launching', 'provisioning', 'condemned', 'lost'], { etcdStarted: true }), {});
  });
});
