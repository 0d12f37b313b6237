/** Each fault becomes one incident, with its cause, timeline and downtime. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveWorld } from '../../../../src/sim/demo/live-world.ts';
import { find } from '#inspector/web/model/find.ts';
import type { ClusterFacts } from '../../../../src/inspector/facts.ts';
import { describeFaults } from '../../../../src/domain/monitoring/incidents.ts';
import { incidentsOf } from '../../../../src/inspector/web/incidents.ts';
import { sayActorAt, sayNamed } from '../../../../src/inspector/web/names.ts';
import { sayTime } from '#inspector/web/model/say.ts';
import { Store } from '#inspector/web/model/store.ts';

test('a killed leader is one incident, with its steps from fault to recovery and its downtime', async () => {
  const world = new LiveWorld({ name: 'demo', seed: 3, size: 3, speed: 0 });
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  world.feed.read(
    (event) => store.add(event),
    (definition) => store.definitions.set(definition.id, definition),
  );
  try {
    world.begin();
    await world.pass(60_000);
    assert.deepEqual(incidentsOf(store), [], 'bootstrap is not an incident');
    world.strike('kill-leader');
    await world.pass(60_000);
    const incidents = incidentsOf(store);
    assert.equal(incidents.length, 1);
    const { steps, startMs, endMs, downtimeMs, faults, seq, failures, lag } = incidents[0] ?? assert.fail();
    // The election does not wait for Mesos to report the loss.
    assert.match(steps.map(({ what }) => what).join(), /^fault,(lost,elected|elected,lost),exposed,whole$/);
    const cause = faults[0]?.sentence ?? assert.fail();
    assert.ok(downtimeMs > 0 && downtimeMs < (endMs ?? 0) - startMs, `${downtimeMs} ms of downtime`);
    assert.ok(failures > 0 && lag >= 0, `${failures} failures, ${lag} entries behind`);
    const fault = store.entries.at(store.positionOf(seq));
    assert.ok(fault?.type === '@inspector.decision' && fault.sentence.endsWith(cause));

    // At the time of the fault the container had the leader's hostname. Its replacement has a different one.
    const slot = /-s(\d+)-/.exec(cause)?.[1] ?? '';
    assert.equal(sayNamed(store, fault), `fault: SIGKILL to the leader demo-0 (s${slot}-i1)`);
    assert.equal(sayActorAt(store, `container-${slot}`, store.positionOf(seq)), `demo-0 (s${slot}-i1)`);
    assert.match(sayActorAt(store, `container-${slot}`, store.last), /^demo-[12] \(s\d-i2\)$/);
    assert.equal(sayActorAt(store, 'failover', store.last), 'failover');

    const kinds = (text: string): string[] => [...new Set(find(store, text).map(({ kind }) => kind))];
    assert.deepEqual(kinds('failover').slice(0, 2), ['Actor', 'State']);
    assert.deepEqual(kinds('sigkill leader'), ['Log']);
    assert.deepEqual(kinds('leader.settled'), ['Event']);
    assert.equal(find(store, sayTime(startMs).slice(0, 8))[0]?.kind, 'Time');
    assert.deepEqual(find(store, 'no such thing'), []);
  } finally {
    world.end();
  }
});

/** Three containers in slots 0 to 2. Each is `NAME-INDEX`, followed by `!` if its etcd is unresponsive. */
function factsOf(containers: string, leader: number | null, epoch: number, host: number | null): ClusterFacts {
  const taskOf = (slot: number): string => `lab-s${slot}-g1-i1`;
  const entries = containers.split(' ').map((word, slot) => ({
    slot,
    taskId: word === 'new' ? `lab-s${slot}-g1-i2` : taskOf(slot),
    name: word === 'new' ? 'lab-2' : word.replace('!', ''),
    phase: 'member',
    state: '',
    etcd: { role: slot === leader ? 'leader' : 'follower', healthy: !word.endsWith('!') },
  }));
  return {
    size: 3,
    whole: leader === host && !containers.includes('!'),
    names: [],
    leader: leader === null ? null : { taskId: taskOf(leader), raftTerm: String(leader) },
    exposure: { epoch, container: host === null ? null : taskOf(host) },
    containers: Object.fromEntries(entries.entries()),
    tags: [],
    masters: { tags: ['receivingHeartbeats'] },
    daemons: [{ leads: true }],
    // The gateway queues the probes during a short failover, so none fails.
    gateways: [{ answers: true }],
    waitingFor: entries.flatMap(({ name, etcd }) => (etcd.healthy ? [] : `etcd in ${name} is unresponsive`)),
  } as unknown as ClusterFacts;
}

/** @param timeline facts and logged sentences, by time */
function storeOf(timeline: Readonly<Record<number, ClusterFacts | string>>): Store {
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  for (const [index, [atMs, entry]] of Object.entries(timeline).entries()) {
    const event =
      typeof entry === 'string' ? { type: '@inspector.decision', sentence: entry } : { type: '@inspector.facts', changes: [[[], entry]] };
    store.add({ ...event, seq: index + 1, atMs: Number(atMs) } as unknown as Parameters<Store['add']>[0]);
  }
  return store;
}

test('a leader whose loss is reported after the election keeps its name and role, and the failover counts as downtime', () => {
  const store = storeOf({
    1_000: factsOf('lab-0 lab-1 lab-2', 0, 1, 0),
    5_000: factsOf('lab-2! lab-1 lab-0', 2, 1, 0),
    5_100: 'lab-s2-g1-i1 leads etcd in term 2',
    5_200: factsOf('lab-2! lab-1 lab-0', 2, 2, null),
    5_300: 'lab-s0-g1-i1 is lost: TASK_FAILED',
    5_600: factsOf('lab-2! lab-1 lab-0', 2, 3, 2),
    9_000: factsOf('new lab-1 lab-0', 2, 3, 2),
  });
  const [{ faults, downtimeMs } = assert.fail()] = incidentsOf(store);
  assert.deepEqual([describeFaults(faults), downtimeMs], ['the leader lab-0 (s0-i1) is lost: TASK_FAILED', 600]);
  assert.equal(sayNamed(store, { seq: 5, sentence: 'lab-s0-g1-i1, lab-s2-g1-i1' }), 'lab-0 (s0-i1), lab-0 (s2-i1)');
});

test('a lost follower, or a leader that misses a poll, causes no downtime', () => {
  const store = storeOf({
    1_000: factsOf('lab-0 lab-1 lab-2', 0, 1, 0),
    2_000: factsOf('lab-0! lab-1 lab-2', 0, 1, 0),
    3_000: factsOf('lab-0 lab-1 lab-2', 0, 1, 0),
    5_000: factsOf('lab-0 lab-1 lab-2!', 0, 1, 0),
    5_300: 'lab-s2-g1-i1 is lost: TASK_FAILED',
    9_000: factsOf('lab-0 lab-1 new', 0, 1, 0),
  });
  assert.deepEqual(
    incidentsOf(store).map(({ faults, downtimeMs }) => [describeFaults(faults), downtimeMs]),
    [
      ['etcd in lab-0 is unresponsive', 0],
      ['the follower lab-2 (s2-i1) is lost: TASK_FAILED', 0],
    ],
  );
});

test('less than a second of health does not end an incident, as in the archive', () => {
  const lossesAt = (secondMs: number): readonly number[] => {
    const store = storeOf({
      1_000: factsOf('lab-0 lab-1 lab-2', 0, 1, 0),
      2_000: factsOf('lab-0 lab-1 lab-2!', 0, 1, 0),
      2_100: 'lab-s2-g1-i1 is lost: TASK_FAILED',
      5_000: factsOf('lab-0 lab-1 new', 0, 1, 0),
      [secondMs - 50]: 'lab-s1-g1-i1 is lost: TASK_FAILED',
      [secondMs]: factsOf('lab-0 lab-1! new', 0, 1, 0),
      9_000: factsOf('lab-0 lab-1 new', 0, 1, 0),
    });
    return incidentsOf(store).map(({ faults }) => faults.length);
  };
  assert.deepEqual([5_900, 6_100].map(lossesAt), [[2], [1, 1]]);
});
