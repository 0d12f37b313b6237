import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sightings } from '../../../src/daemon/history/sightings.ts';
import { FailoverStore } from '../../../src/daemon/history/store.ts';
import { FailoverTracker } from '../../../src/inspector/failovers/tracker.ts';
import { createEvent } from '../../../src/domain/events/catalog.ts';
import { historyCapacity, type Failover } from '../../../src/domain/monitoring/failovers.ts';
import { Queues } from '../../../src/domain/queues.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';

const host = (taskId: string): Failover['from'] => ({ taskId, agent: null });

/** Jupyter has served in `a` since time 0. */
function servingTracker(): FailoverTracker {
  const tracker = new FailoverTracker();
  tracker.resume({ epoch: 1, container: 'a' }, host('a'), 0);
  tracker.noteRoute({ epoch: 1, container: 'a', isServed: true }, null, 0);
  return tracker;
}

/** The route closes at `atMs`, and opens to `b` half a second later. */
function moveToB(tracker: FailoverTracker, atMs: number): Failover {
  tracker.noteRoute({ epoch: 2, container: null, isServed: false }, null, atMs);
  return tracker.noteRoute({ epoch: 3, container: 'b', isServed: true }, null, atMs + 500) ?? assert.fail();
}

const lost = (taskId: string, reason = 'killed') => createEvent('container.lost', { taskId, cause: 'failure', reason });
const transferring = createEvent('leader.transferring', { taskId: 'a', reason: 'asked' });

test('a move after a failed or long past transfer, or after the death of the leader, is no switchover', () => {
  const kindAfter = (atMs: number, ...events: readonly ReturnType<typeof createEvent>[]): string => {
    const tracker = servingTracker();
    for (const event of [transferring, ...events]) tracker.noteEvent(event, 1_000);
    return moveToB(tracker, atMs).kind;
  };
  assert.equal(kindAfter(2_000, lost('c')), 'switchover');
  assert.equal(kindAfter(60_000), 'failover');
  assert.equal(kindAfter(2_000, createEvent('leader.transfer_failed', { reason: 'timed out' })), 'failover');
  assert.equal(kindAfter(2_000, createEvent('leader.died', { taskId: 'a' })), 'failover');
});

test('a loss that is reported soon after a failover becomes its cause, on one bounded line', () => {
  const tracker = servingTracker();
  const failover = moveToB(tracker, 1_000);
  assert.partialDeepStrictEqual(failover, { atMs: 1_000, downtimeMs: 500, causeCode: null });
  assert.equal(tracker.noteEvent(lost('c'), 2_000), null);
  assert.equal(tracker.noteEvent(lost('a'), 60_000), null);
  const amended = tracker.noteEvent(lost('a', 'dump\n'.repeat(1_000)), 2_000) ?? assert.fail();
  assert.match(amended.cause, /^a is lost: .{1,300}$/);
  assert.deepEqual(amended, { ...failover, cause: amended.cause, causeCode: 'container.lost' });
});

test('the loss of a former leader that had followed its successor is not the cause of their failover', () => {
  const tracker = servingTracker();
  moveToB(tracker, 1_000);
  tracker.noteFollowers(['a', 'b']);
  assert.equal(tracker.noteEvent(lost('a'), 2_000), null);
});

test('a cause does not repeat the advice of its event', () => {
  const tracker = servingTracker();
  tracker.noteEvent(createEvent('quorum.lost', { members: ['b'] }), 1_000);
  assert.equal(moveToB(tracker, 2_000).cause, 'etcd lost its quorum. Members that may still be running: b');
});

test("a new daemon counts the downtime from its gateway's first failed probe", () => {
  const tracker = new FailoverTracker();
  tracker.resume({ epoch: 1, container: 'a' }, host('a'), 1_000);
  assert.partialDeepStrictEqual(moveToB(tracker, 4_000), { atMs: 1_000, downtimeMs: 3_500, isLowerBound: true });
});

test("detection counts from the old leader's last successful probe, and a restart's from Jupyter's", async () => {
  let nowMs = 100;
  const sightings = new Sightings(() => nowMs);
  const statuses = (nodes: readonly { taskId: string }[]) =>
    Promise.resolve(nodes.map(({ taskId }) => ({ taskId, memberId: '1', leaderId: '1' })));
  const poll = (taskId: string) => sightings.observing({ statuses } as unknown as EtcdCluster).statuses([{ taskId, address: '' }], 0);
  const tracker = new FailoverTracker(sightings.lastSeen);
  tracker.resume({ epoch: 1, container: 'a' }, host('a'), 0);
  tracker.noteRoute({ epoch: 1, container: 'a', isServed: true }, null, 0);
  sightings.noteJupyter();
  nowMs = 700;
  await poll('a');
  nowMs = 990;
  await poll('b');
  assert.partialDeepStrictEqual(moveToB(tracker, 1_000), { detectionMs: 300, downtimeMs: 500 });

  tracker.noteRoute({ epoch: 4, container: null, isServed: false }, null, 2_000);
  // The gateway answers a queued probe as soon as the route has opened.
  nowMs = 2_400;
  sightings.noteJupyter();
  const restart = tracker.noteRoute({ epoch: 5, container: 'b', isServed: true }, null, 2_400);
  assert.partialDeepStrictEqual(restart, { kind: 'restart', detectionMs: 1_900 });
});

const entry = (epoch: number): Failover => ({ ...moveToB(servingTracker(), epoch), epoch });

function storeOn(store: ConstructorParameters<typeof FailoverStore>[0]['store'], onError: () => void = assert.fail): FailoverStore {
  const queues = new Queues();
  return new FailoverStore({ store, exclusively: (work) => queues.add('', work), onError, retryMs: 0 });
}

test('the next daemon continues the history, which keeps the latest version of the latest entries', async () => {
  const secrets = memorySecrets();
  assert.deepEqual(await storeOn(secrets).list(), []);
  const entries = Array.from({ length: historyCapacity + 5 }, (_, index) => entry(index + 1));
  const amended = { ...entry(entries.length), cause: 'amended' };
  for (const each of [...entries, amended]) await storeOn(secrets).add(each);
  assert.deepEqual(await storeOn(secrets).list(), [...entries.slice(5, -1), amended]);
});

test('a failed read or write is retried, and drops no entry', async () => {
  using _keepAlive = setInterval(() => undefined, 1_000);
  const secrets = memorySecrets();
  await storeOn(secrets).add(entry(1));
  const failing = new Set(['read', 'write']);
  const unreachable = (): Promise<never> => Promise.reject(new Error('unreachable'));
  let errors = 0;
  const store = storeOn(
    {
      secret: (name, create) => (failing.delete('read') ? unreachable() : secrets.secret(name, create)),
      replaceSecret: (name, value) => (failing.delete('write') ? unreachable() : secrets.replaceSecret(name, value)),
    },
    () => (errors += 1),
  );
  await Promise.all([store.add(entry(2)), store.add(entry(3))]);
  assert.deepEqual([errors, await storeOn(secrets).list()], [2, [1, 2, 3].map(entry)]);
});
