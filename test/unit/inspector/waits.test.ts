/** The waits that `status` prints, which come from the labels of the active states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitsOf } from '../../../src/inspector/waits.ts';
import { advice } from '../../../src/machines/shared/labels.ts';

const part = (meta: Readonly<Record<string, unknown>>, context: unknown = { failure: {} }) => ({
  getSnapshot: () => ({ getMeta: () => meta, context }),
});
const words = (waitsFor: string) => ({ name: 'x', waitsFor, operator: `Look at ${waitsFor}.` });
const idle = { getMeta: () => ({}), context: { size: 3 }, children: {} };
const nameOf = (slot: number): string => `n-${slot}`;

test("each wait is listed with its reason and the operator's next step, the Mesos subscription first", () => {
  const snapshot = {
    getMeta: () => ({}),
    context: { size: 3 },
    children: {
      failover: part({ 'failover.failingToStart.failingEverywhere': words('a pause') }, { failure: { reason: 'no module' } }),
      'container-0': part({ 'container.launching': words('Mesos') }, { why: '' }),
      'container-1': part({ 'container.launching': words('Mesos') }, { why: '' }),
      membership: part({ 'membership.waiting': words('etcd') }, { step: { kind: 'wait', why: 'authentication is on' } }),
      mesosSession: part({ 'mesosSession.backingOff': words('a master') }, { why: 'connection refused' }),
      storage: part({ 'storage.available': undefined }),
    },
  };
  assert.deepEqual(waitsOf(snapshot, nameOf), [
    'the Mesos subscription waits for a master (connection refused). Look at a master.',
    'n-0 and n-1 wait for Mesos. Look at Mesos.',
    'the etcd membership waits for etcd (authentication is on). Look at etcd.',
    'the Jupyter route waits for a pause (no module). Look at a pause.',
  ]);
});

test('only the innermost waiting state is listed, and nothing if no state waits', () => {
  const inner = part({
    'failover.fencingOldJupyter': words('it to end'),
    'failover.fencingOldJupyter.oldJupyter': words('Mesos to end it'),
  });
  assert.deepEqual(waitsOf({ ...idle, children: { failover: inner } }, nameOf), [
    'the Jupyter route waits for Mesos to end it. Look at Mesos to end it.',
  ]);
  assert.deepEqual(waitsOf(idle, nameOf), []);
});

test('the advice to log in names a container that runs, and is left out if none does', () => {
  const meta = { 'cluster.electing': { waitsFor: 'a leader', operator: advice.etcd } };
  const waits = (host: string | null): readonly string[] => waitsOf({ ...idle, getMeta: () => meta }, nameOf, host);
  assert.match(waits('task-7')[0] ?? '', /`\.\/regent ssh --root task-7 etcdctl/);
  assert.deepEqual(waits(null), ['the daemon waits for a leader.']);
});
