import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, createMachine, fromPromise } from 'xstate';
import { Scheduler } from '../../../src/daemon/jobs/scheduler.ts';
import { jobDefaults } from '../../../src/domain/jobs/job.ts';
import { Ledger } from '../../../src/domain/jobs/ledger.ts';
import { jobsMachine } from '../../../src/machines/jobs.machine.ts';

/** The real statechart, with one container that has room for one run. `seen` is what an inspector could show. */
function start(t) {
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
  const cluster = createActor(createMachine({ invoke: { id: 'jobs', src: jobs } }), { inspect }).start();
  t.after(() => cluster.stop());
  cluster.getSnapshot().children.jobs.send({ type: 'roster.changed', roster: { hosts: [{ ...writer, accepts: true }] } });
  const scheduler = new Scheduler(cluster);
  const common = { ...jobDefaults, notebook: 'a.ipynb', schedule: null, timezone: 'UTC', parameters: { pw: 'hunter2' } };
  const add = (name, owner) => scheduler.submit({ kind: 'add', id: name, definition: { ...common, name, owner } });
  return { scheduler, add, seen };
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
