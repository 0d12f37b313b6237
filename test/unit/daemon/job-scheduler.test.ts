import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createActor, createMachine, fromPromise } from 'xstate';
import { Scheduler } from '../../../src/daemon/jobs/scheduler.ts';
import { jobDefaults } from '../../../src/domain/jobs/job.ts';
import { Ledger } from '../../../src/domain/jobs/ledger.ts';
import { jobsMachine } from '../../../src/machines/jobs/jobs.machine.ts';

/** The real statechart, with one container that has room for one run. `seen` is what an inspector could show. */
function start(t, { hasRoster = true } = {}) {
  const writer = { taskId: 'a', address: '10.0.0.1' };
  const observation = { nowMs: 0, writer, hosts: [{ ...writer, freeBytes: 2 ** 30 }], reports: new Map(), renames: [] };
  const jobs = jobsMachine.provide({
    actors: {
      loadLedger: fromPromise(async () => new Ledger({ head: 0, renames: [] }, [])),
      observe: fromPromise(async () => observation),
      commit: fromPromise(async () => {}),
      startRuns: fromPromise(async () => {}),
      awaitWork: fromPromise(() => new Promise(() => {})),
    },
  });
  const seen: string[] = [];
  const inspect = ({ event, snapshot }) => void seen.push(JSON.stringify([event, snapshot?.context]));
  const parent = createMachine({
    initial: 'serving',
    on: { reload: '.loading', serve: '.serving', pause: '.paused' },
    states: { serving: { invoke: { id: 'jobs', src: jobs } }, loading: {}, paused: { tags: 'paused' } },
  });
  const cluster = createActor(parent, { inspect }).start();
  t.after(() => cluster.stop());
  const sendRoster = () =>
    cluster.getSnapshot().children.jobs.send({ type: 'roster.changed', roster: { hosts: [{ ...writer, accepts: true }] } });
  if (hasRoster) sendRoster();
  const scheduler = new Scheduler(cluster);
  const common = { ...jobDefaults, notebook: 'a.ipynb', schedule: null, timezone: 'UTC', parameters: { pw: 'hunter2' } };
  const add = (name, owner) => scheduler.submit({ kind: 'add', id: name, definition: { ...common, name, owner } });
  return { scheduler, add, seen, cluster, sendRoster };
}

test("a job's parameters reach the ledger, but not the inspector", async (t) => {
  const { add, seen } = start(t);
  assert.deepEqual((await add('job', null)).jobs[0].parameters, { pw: 'hunter2' });
  assert.match(seen.join(), /job\.request/);
  assert.doesNotMatch(seen.join(), /hunter2/);
});

test("pausing a user's jobs also cancels their queued runs, and leaves other jobs alone", async (t) => {
  const { scheduler, add } = start(t);
  for (const [name, owner] of Object.entries({ own: 'Ada', earlier: 'old', other: 'bea', operator: null })) await add(name, owner);
  for (const id of ['1', '2']) await scheduler.submit({ kind: 'run', id, jobId: 'own' });
  assert.deepEqual(await scheduler.pauseJobsOf(['ada', 'old']), ['own', 'earlier']);
  const states = (await scheduler.ledger()).jobs.map(({ isPaused, runs }) => [isPaused, ...runs.map(({ status }) => status)]);
  assert.deepEqual(states, [[true, 'running', 'cancelled'], [true], [false], [false]]);
});

test('a request survives a reload of the cluster, and is answered without waiting for a timer', async (t) => {
  const { add, cluster, sendRoster } = start(t, { hasRoster: false });
  const added = add('job', null);
  cluster.send({ type: 'reload' });
  await setImmediate();
  cluster.send({ type: 'serve' });
  sendRoster();
  assert.partialDeepStrictEqual((await Promise.race([added, setImmediate()]))?.jobs, [{ name: 'job' }]);
});

test('a waiting request fails as soon as the cluster is paused or stopped', async (t) => {
  for (const [interrupt, message] of [
    [(cluster) => cluster.send({ type: 'pause' }), /is paused/],
    [(cluster) => cluster.stop(), /unavailable/],
  ]) {
    const { add, cluster } = start(t, { hasRoster: false });
    const added = add('job', null);
    interrupt(cluster);
    await assert.rejects(Promise.race([added, setImmediate()]), { code: 'REGENT_NOT_NOW', message });
  }
});

test('a request that times out is withdrawn', async (t) => {
  const deadline = new AbortController();
  const timeout = t.mock.method(AbortSignal, 'timeout', () => deadline.signal);
  const { add, sendRoster } = start(t, { hasRoster: false });
  const added = add('late', null);
  deadline.abort();
  await assert.rejects(added, { message: /no container has responded/, next: /may still take effect/ });
  timeout.mock.restore();
  sendRoster();
  assert.deepEqual(
    (await add('next', null)).jobs.map(({ name }) => name),
    ['next'],
  );
});
