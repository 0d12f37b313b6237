// @tags ci
/** What the list and the playback say if faults overlap, with and without the simulator's log of injected faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '#inspector/web/model/store.ts';
import { LiveWorld } from '../../../../src/sim/demo/live-world.ts';
import { describeFaults } from '../../../../src/domain/monitoring/incidents.ts';
import { incidentsOf, inheritIncidents, isRetained } from '../../../../src/inspector/web/incidents.ts';
import { sayOutage } from '../../../../src/inspector/web/names.ts';
import { walkthroughOf } from '../../../../src/inspector/web/walkthrough.ts';
import { followedStore } from '../../../support/shown-recording.ts';

/** @param script names of faults, pauses in milliseconds, and `healthy` to wait for that */
async function run(size: number, ...script: readonly (string | number)[]) {
  const demo = new LiveWorld({ name: 'demo', seed: 21, size, speed: 0 });
  const [store, observed] = [followedStore(demo.feed), followedStore(demo.feed, { hasFaults: false })];
  /** The agent of the leader at each fault. */
  const leaders: (string | undefined)[] = [];
  try {
    demo.begin();
    await demo.pass(15_000);
    for (const step of script) {
      if (typeof step === 'number') await demo.pass(step);
      else if (step === 'healthy') while (incidentsOf(store)[0]?.endMs == null || !demo.isHealthy()) await demo.pass(100);
      else {
        leaders.push(demo.simulation.containers.all.get(demo.simulation.leader ?? '')?.agentId);
        assert.notEqual(demo.strike(step), null, step);
      }
    }
    do await demo.pass(2_000);
    while (incidentsOf(store)[0]?.endMs == null);
  } finally {
    demo.end();
  }
  const incident = incidentsOf(store)[0] ?? assert.fail();
  const { steps, participants } = walkthroughOf(store, incident) ?? assert.fail();
  return {
    leaders,
    participants,
    row: describeFaults(incident.faults),
    outages: incident.outages.map(sayOutage).join('\n'),
    sentences: steps.map(({ sentence }) => sentence),
    observed: incidentsOf(observed)[0] ?? assert.fail(),
  };
}

test('a follower and the leader that die at once are both in the row and in the playback', async () => {
  const { row, outages, sentences, leaders, observed } = await run(7, 'kill-follower', 'kill-leader');
  assert.match(row, RegExp(`^SIGKILL to demo-[1-6] \\(agent\\d\\); SIGKILL to the leader demo-0 \\(${leaders[0]}\\)$`));
  assert.deepEqual(
    sentences.slice(1, 3),
    row.split('; ').map((fault) => `A fault is injected: ${fault}.`),
  );
  assert.match(outages, /^\d+ ms: SIGKILL to the leader demo-0 \(agent\d\)$/);
  assert.deepEqual(
    describeFaults(observed.faults)
      .match(/the (leader|follower)/g)
      ?.toSorted(),
    ['the follower', 'the leader'],
  );
});

test('the kill of the leader during a rollout causes the downtime, and the container that the rollout stopped is not lost', async () => {
  const { outages, sentences, leaders, observed } = await run(5, 'rollout', 500, 'kill-leader');
  assert.match(outages, RegExp(`^\\d+ ms: SIGKILL to the leader demo-0 \\(${leaders[1]}\\)$`));
  assert.match(observed.outages.map(sayOutage).join('\n'), /^\d+ ms: the leader demo-0 \(agent\d\) is lost[^\n]*$/);
  assert.equal(sentences.filter((each) => each.includes('has died')).length, 1);
  assert.ok(sentences.some((each) => /^Regent stops demo-\d \(agent\d\): replaced by a rollout/.test(each)));
});

test("the leader's death without a daemon causes the downtime, which includes the wait for a daemon", async () => {
  const { row, outages } = await run(3, 'kill-daemon', 'kill-leader');
  assert.match(row, /^SIGKILL to the daemon.*; SIGKILL to the leader demo-0/);
  assert.match(outages, /^at least [\d.]+ s: SIGKILL to the leader demo-0 \(agent\d\), and at least [\d.]+ s of waiting for a daemon$/);
});

test('two kills of the leader are two failovers, with each container under the name that it had then', async () => {
  const { outages, sentences, participants, leaders } = await run(5, 'kill-leader', 1_000, 'kill-leader');
  assert.deepEqual(
    outages.split('\n').map((each) => each.replace(/^\d+ ms: /, '')),
    leaders.map((agent) => `SIGKILL to the leader demo-0 (${agent})`),
  );
  for (const step of [/demo-0 \(agent\d\) has died/, /closes the route/, /^etcd elects demo-[1-4] /, /^The route opens, and demo-0 /])
    assert.equal(sentences.filter((each) => step.test(each)).length, 2, String(step));
  assert.deepEqual(
    participants.slice(0, 3).map(({ role }) => role),
    ['Old leader', 'Interim leader', 'New leader'],
  );
});

test('the survivors that a recovery leaves out are replaced by Regent, and are not faults', async () => {
  const { row, sentences, observed } = await run(7, 'kill-majority');
  assert.match(row, /^SIGKILL to [^;]*: no quorum is left$/);
  assert.equal(observed.faults.filter(({ code }) => code === 'container.lost').length, 4);
  assert.doesNotMatch(describeFaults(observed.faults), /evicting/);
  assert.equal(sentences.filter((each) => /^Regent stops .* its own recovery/.test(each)).length, 2);
  assert.doesNotMatch(sentences.join(), /another program/);
});

test('repairs with a moment of health between them are all played, although their sentences are the same', async () => {
  const { sentences } = await run(3, 'kill-follower', 'healthy', 'kill-follower', 'healthy', 'kill-follower');
  for (const step of [/has died/, /^Mesos launches/]) assert.equal(sentences.filter((each) => step.test(each)).length, 3, String(step));
});

test('a restart of Jupyter has no election', async () => {
  const { sentences } = await run(3, 'kill-jupyter');
  assert.doesNotMatch(sentences.join(), /elects/);
});

test('a finished incident does not change when its events are dropped, or the history is loaded again', async (context) => {
  const demo = new LiveWorld({ name: 'demo', seed: 21, size: 3, speed: 0 });
  context.after(() => demo.end());
  const store = followedStore(demo.feed, { capacity: 3_000 });
  const rowsOf = (each: Store): string[] =>
    incidentsOf(each).map(({ faults, outages }) => describeFaults(faults) + outages.map(sayOutage).join());
  demo.begin();
  await demo.pass(15_000);
  const rows: string[] = [];
  let reloaded = new Store();
  for (let count = 0; count < 8; count += 1) {
    assert.deepEqual(rowsOf(store), rows);
    if (count === 6) reloaded = followedStore(demo.feed);
    demo.strike('kill-leader');
    await demo.pass(10_000);
    rows.push(rowsOf(store).at(-1) ?? assert.fail());
  }
  assert.ok(rows.every((row) => /^SIGKILL to the leader demo-0 \(agent\d\)/.test(row)));
  const incidents = incidentsOf(store);
  assert.deepEqual([isRetained(store, incidents[0] ?? assert.fail()), isRetained(store, incidents[7] ?? assert.fail())], [false, true]);
  assert.equal(incidentsOf(reloaded).length, 2);
  inheritIncidents(reloaded, store);
  assert.deepEqual(rowsOf(reloaded), rows);
});
