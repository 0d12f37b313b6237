/** Tests the follower's state machine while the infra etcd is unreachable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  initialFollowerState,
  follow,
  isFailsafe,
  isOverdue,
  wakeAtMs,
  type FollowerInput,
  type Following,
} from '../../../../src/domain/jupyter/route-follower.ts';
import { parseRoute } from '../../../../src/domain/jupyter/jupyter-route.ts';
import { parseLeaseProof } from '../../../../src/domain/jupyter/lease-proof.ts';

const route = { epoch: 1, container: 'a', address: '10.0.0.1', port: 8888 };
const report = { id: 'g', epoch: 1, state: 'open' } as const;
const tick = { type: 'time.passed' } as const;
const read = { type: 'key.read', value: JSON.stringify(route), revision: '1', report } as const;
const taken = { type: 'report.taken', lease: 'L', report } as const;
const kept = { type: 'lease.kept', ttlSeconds: 3 } as const;
const proofOf = (container: string): FollowerInput => ({ type: 'proof.answered', proof: { container, remainingMs: 3_000 } });
const at = (nowMs: number, from: Following, ...inputs: FollowerInput[]): Following =>
  inputs.reduce((state, input) => follow(state, input, nowMs).state, from);

const opened = at(0, initialFollowerState('g', 3_000, 0, parseRoute), tick, { type: 'lease.granted', lease: 'L' }, taken, read, taken);
const asking = at(1_400, opened, tick);
const proven = at(2_000, asking, proofOf('a'));

test('requests a proof only once a renewal is late', () => {
  assert.equal(at(1_500, at(750, opened, tick, read, kept), tick, read, kept).provingSinceMs, null);
  const waiting = at(750, opened, tick);
  assert.equal(wakeAtMs(waiting), 1_400);
  assert.deepEqual(follow(waiting, tick, 1_400).commands, [{ type: 'prove', route }]);
});

test('a proof counts from its request, less the margin', () => {
  assert.deepEqual(
    [2_599, 2_600, 3_999, 4_000].map((nowMs) => isFailsafe(proven, nowMs)),
    [false, true, true, false],
  );
  assert.deepEqual(at(3_999, proven, tick).acted, route);
  assert.ok(isOverdue(proven, 4_000));
});

test("another container's proof does not count", () => {
  assert.ok(isOverdue(at(2_000, asking, proofOf('b')), 2_600));
});

test('a proof does not carry over to a later route', () => {
  for (const next of [
    { epoch: 2, container: null, drain: true },
    { ...route, epoch: 3, container: 'b' },
  ])
    assert.equal(at(3_000, proven, tick, { type: 'key.changed', value: JSON.stringify(next) }, proofOf('a')).acted.container, null);
});

test('a renewed lease does not extend a proof before the route has been read', () => {
  const renewed = at(3_500, at(3_000, proven, { type: 'ask.failed', why: '' }), tick, kept);
  assert.ok(isOverdue(renewed, 4_000));
  assert.ok(!isOverdue(at(3_600, renewed, read), 4_000));
});

test('a fresh proof reopens the route, and stopping closes it', () => {
  const lapsed = at(5_000, proven, tick);
  assert.equal(lapsed.acted.container, null);
  assert.deepEqual(at(5_100, lapsed, proofOf('a')).acted, route);
  assert.equal(at(3_000, proven, { type: 'stop' }).acted.container, null);
});

test('rejects malformed proofs and impossible durations', () => {
  const lasting = (remainingMs: unknown): string => JSON.stringify({ container: 'a', remainingMs });
  for (const text of ['', '<html>', 'null', '{"remainingMs":1}', ...[0, 3_001, '1', null].map(lasting)])
    assert.equal(parseLeaseProof(text), null);
  assert.deepEqual(parseLeaseProof(lasting(3_000)), { container: 'a', remainingMs: 3_000 });
});
