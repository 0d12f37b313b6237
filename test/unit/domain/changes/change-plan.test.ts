import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planChange, type RunningCluster } from '../../../../src/domain/changes/change-plan.ts';
import { fromSpec } from '../../../../src/domain/changes/changes.ts';
import { settledSpec, type Rollout } from '../../../../src/domain/changes/rollout.ts';

const from = { image: 'old', cpusMillis: 500, memMillis: 2_048_000 };
const to = { ...from, image: 'new' };
const rollout = (phase: Rollout['phase']): Rollout => ({ id: 1, from, to, phase, reason: '', superseded: [{ ...from, image: 'first' }] });
const containers = ['a', 'b', 'c'].map((taskId) => ({ taskId, phase: 'member' as const, address: null, spec: from, why: '' }));
const cluster: RunningCluster = {
  applied: { ...fromSpec(from), logLevel: 'info' },
  rollout: undefined,
  view: { size: 3, containers, leader: 'a', isServing: true, shortage: '' },
  etcdQuotaMib: undefined,
  etcdUsedMib: 100,
  agents: [],
  nameOf: () => null,
};

test('memory is not lowered so far that the keys exceed the etcd quota', () => {
  assert.throws(() => planChange({ memMib: 512 }, cluster), /100 MiB.*64 MiB/);
  assert.equal(planChange({ memMib: 1024 }, cluster).replace.length, 3);
  assert.equal(planChange({ memMib: 512 }, { ...cluster, etcdQuotaMib: 128 }).replace.length, 3);
});

test('a size that the agents cannot hold is refused before a container stops', () => {
  const agents = [8_000_000, 4_000_000].map((memMillis) => ({ cpusMillis: 4_000, memMillis }));
  assert.equal(planChange({ memMib: 4_000 }, { ...cluster, agents }).replace.length, 3);
  for (const change of [{ memMib: 4_001 }, { cpus: 5 }])
    assert.throws(() => planChange(change, { ...cluster, agents }), { code: 'REGENT_USAGE' });
});

test('a rollout in progress is resumed by the same or an empty change, and refuses another', () => {
  const busy = { ...cluster, rollout: rollout('rolling') };
  for (const change of [{}, { image: 'new' }]) assert.partialDeepStrictEqual(planChange(change, busy), { rolloutId: 1, isResumed: true });
  assert.throws(() => planChange({ cpus: 1 }, busy), { code: 'REGENT_NOT_NOW' });
  assert.equal(planChange({ logLevel: 'debug' }, busy).rolloutId, null);
});

test('a daemon that was restarted with an untested image rolls back to the running one', () => {
  const plan = planChange({ image: 'new' }, { ...cluster, applied: { ...cluster.applied, image: 'new' } });
  assert.deepEqual([plan.from.image, plan.replace.map(({ taskId }) => taskId)], ['old', ['b', 'c', 'a']]);
});

test('a finished rollout overrides stale and failed settings, but not a value that was edited since', () => {
  for (const image of ['first', 'old', 'new']) {
    assert.deepEqual(settledSpec({ ...from, image }, rollout('complete')), to);
    assert.deepEqual(settledSpec({ ...from, image }, rollout('rolledBack')), from);
  }
  assert.deepEqual(settledSpec({ ...from, cpusMillis: 900 }, rollout('complete')), { ...to, cpusMillis: 900 });
  assert.equal(settledSpec({ ...from, image: 'edited' }, rollout('rolledBack')).image, 'edited');
  assert.deepEqual(settledSpec({ ...from, image: 'edited' }, rollout('rollingBack')), from);
});

test('a new generation replaces every container once, and outlasts a restart of the daemon', () => {
  assert.equal(planChange({ generation: 1 }, cluster).replace.length, 3);
  const complete = { ...rollout('complete'), to: { ...from, generation: 1 } };
  const applied = { ...fromSpec(settledSpec(from, complete)), logLevel: 'info' };
  const view = { ...cluster.view, containers: containers.map((container) => ({ ...container, spec: complete.to })) };
  for (const change of [{ generation: 1 }, { image: 'old' }])
    assert.equal(planChange(change, { ...cluster, applied, view, rollout: complete }).rolloutId, null);
});
