import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planSeed, whyInconclusive, type DeadMemberLog } from '../../../../src/domain/etcd/seed-plan.ts';

const log = (taskId: string, index: number, more: Partial<DeadMemberLog> = {}): DeadMemberLog => ({
  taskId,
  memberId: taskId,
  clusterId: 'old',
  term: 2,
  index,
  voters: ['a', 'b', 'c'],
  revision: '10',
  ...more,
});

/** Each log is on a host of its own. Returns the member whose log is used, and whether that needs a confirmation. */
function plan(logs: DeadMemberLog[], { policy = 'auto', usage = 'used', snapshotRevision = '10', failures = {} } = {}) {
  const hosts = logs.map((each) => ({ readerId: `beside-${each.taskId}`, logs: [each], snapshotRevision }));
  const { source, needsConfirmation } = planSeed({ hosts, usage }, policy, failures);
  if (source !== null) assert.equal(source.readerId, `beside-${source.taskId}`);
  return [source?.taskId ?? null, needsConfirmation];
}

test("the latest of a majority's logs is used under every policy, and a later term outranks a longer log", () => {
  assert.deepEqual(plan([log('a', 8), log('b', 9)], { policy: 'ask' }), ['b', false]);
  assert.deepEqual(plan([log('a', 8, { term: 3 }), log('b', 9), log('c', 1, { term: 1 })]), ['a', false]);
});

test("without a majority's logs, the policy decides", () => {
  const asks = (options: object): unknown => plan([log('a', 8)], options)[1];
  assert.deepEqual([{}, { usage: 'unused' }, { policy: 'accept-loss' }, { policy: 'ask', usage: 'unused' }].map(asks), [
    true,
    false,
    false,
    true,
  ]);
});

test('a log that several containers find counts once', () => {
  const hosts = ['x', 'y', 'z'].map((readerId) => ({ readerId, logs: [log('a', 8)] }));
  assert.equal(planSeed({ hosts, usage: 'used' }, 'auto').needsConfirmation, true);
});

test('the logs of removed members and of learners make no majority, and are not used', () => {
  assert.deepEqual(plan([log('a', 5), log('b', 9, { voters: ['b', 'c', 'd'] })]), ['b', true]);
  assert.deepEqual(plan([log('a', 8), log('d', 9)]), ['a', true]);
  assert.deepEqual(plan([log('d', 9)]), [null, true]);
});

test('the logs from before a recovery are ignored, even if they are a majority and only a snapshot follows them', () => {
  const abandoned = [log('b', 90), log('c', 90)];
  assert.deepEqual(plan([...abandoned, log('a', 1, { clusterId: 'new', revision: '900', term: 1, voters: ['a'] })]), ['a', false]);
  assert.deepEqual(plan(abandoned, { snapshotRevision: '900' }), [null, false]);
});

test('the snapshot is used if there is no log, or if the last bootstrap never had a leader', () => {
  assert.deepEqual(plan([], { policy: 'ask' }), [null, false]);
  assert.deepEqual(plan([log('b', 90), log('a', 3, { clusterId: 'new', revision: '900', term: 1 })], { policy: 'ask' }), [null, false]);
});

test('without any log of a cluster that has served, the policy decides', () => {
  const asks = (usage: 'used' | 'unused', policy: 'auto' | 'accept-loss', logs: DeadMemberLog[] = []): boolean =>
    planSeed({ hosts: [{ readerId: 'x', logs, snapshotRevision: '900' }], usage, hasServed: true }, policy).needsConfirmation;
  assert.deepEqual([asks('used', 'auto'), asks('unused', 'auto'), asks('used', 'accept-loss')], [true, false, false]);
  assert.equal(asks('used', 'auto', [log('b', 90), log('c', 90)]), true, 'these logs are older than the snapshot');
  assert.equal(asks('used', 'auto', [log('a', 3, { revision: '900', term: 1 })]), false, 'this bootstrap never had a leader');
});

test('logs that are there, but cannot be read, are a risk unless the others are a majority', () => {
  const planWith = (logs: DeadMemberLog[]) => planSeed({ hosts: [{ readerId: 'x', logs, damaged: ['c'] }], usage: 'used' }, 'auto');
  assert.deepEqual(planWith([]), { source: null, risk: 'the log of c is damaged', needsConfirmation: true });
  assert.equal(planWith([log('a', 9), log('b', 9)]).risk, null);
});

test('a log that cannot be saved gives way to an equal one, and to an earlier one only if that loses nothing or is confirmed', () => {
  const failures = { a: 'it is damaged' };
  assert.deepEqual(plan([log('a', 9), log('b', 9)], { failures }), ['b', false]);
  assert.deepEqual(plan([log('a', 9), log('b', 8), log('c', 7)], { failures }), ['b', false]);
  assert.deepEqual(plan([log('a', 9), log('b', 8)], { failures }), ['b', true]);
  assert.deepEqual(plan([log('a', 9)], { failures }), [null, true]);
});

test("a host whose logs cannot be read delays the bootstrap, unless the others have a majority's logs", () => {
  const failed = { readerId: 'x', logs: [], failure: 'no share' };
  const reasons = [[], [log('a', 9)], [log('a', 9), log('b', 9)]].map((logs) =>
    whyInconclusive({ hosts: [failed, { readerId: 'y', logs }], usage: 'unused' }),
  );
  assert.deepEqual(reasons, ['no share', 'no share', null]);
});
