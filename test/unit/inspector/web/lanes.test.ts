/** The timeline: its activity graph and its lanes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine } from 'xstate';
import { definitionOf } from '#inspector/definition.ts';
import type { FeedEvent, Json } from '#inspector/feed-format.ts';
import { evenly } from '#inspector/web/model/activity.ts';
import { blocksOf, rootLanes, sayRoots, type Span } from '#inspector/web/model/lanes.ts';
import { Store } from '#inspector/web/model/store.ts';
import { LiveWorld } from '../../../../src/sim/demo/live-world.ts';
import { containerLabel } from '../../../../src/domain/containers/container-labels.ts';
import type { ClusterFacts } from '../../../../src/inspector/facts.ts';
import { lanesOf } from '../../../../src/inspector/web/lanes.ts';

test('a constant event rate is drawn at a nearly constant height at every zoom level', () => {
  for (const everyColumns of [0.3, 0.7, 1, 1.3, 1.9, 2.6, 3.3, 4]) {
    const counts = Array.from({ length: 300 }, () => 0);
    for (let at = 0; at < 300; at += everyColumns) counts[Math.floor(at)] = (counts[Math.floor(at)] ?? 0) + 1;
    const amounts = evenly(counts, 5).slice(5, -5);
    const [least, most] = [Math.min(...amounts), Math.max(...amounts)];
    assert.ok(least > 0.6 * most, `every ${everyColumns} columns: ${least} to ${most}`);
  }
  assert.deepEqual(evenly([0, 0, 0, 0, 0, 0], 5), [0, 0, 0, 0, 0, 0]);
});

const span = (startMs: number, endMs: number | null, word: string, tone: Span['tone'] = 'good'): Span => ({ startMs, endMs, word, tone });

test('spans are clipped to the visible range, and adjacent spans that are too short to see are merged', () => {
  const spans = [span(0, 100, 'before'), span(200, 600, 'begins earlier'), span(600, null, 'goes on')];
  assert.deepEqual(
    blocksOf(spans, 400, 800, 1_000, 0.01).map(({ from, to, word }) => [from, to, word]),
    [
      [0, 0.5, 'begins earlier'],
      [0.5, 1, 'goes on'],
    ],
  );
  const flapping = Array.from({ length: 1_000 }, (_, k) => span(k, k + 1, k % 2 === 0 ? 'on' : 'off'));
  assert.deepEqual(
    blocksOf(flapping, 0, 1_000, 1_000, 0.01).map(({ from, to, word }) => [from, to, word]),
    [[0, 1, 'many changes']],
  );
  const briefFailure = [span(0, 500, 'well'), span(500, 501, 'leaving'), span(501, 502, 'lost', 'bad'), span(502, 1_000, 'well')];
  assert.deepEqual(
    blocksOf(briefFailure, 0, 1_000, 1_000, 0.01).map(({ word, tone }) => `${word} ${tone}`),
    ['well good', 'lost bad', 'well good'],
  );
});

test('each root machine has a lane; machines of the same name share one, which shows a count while they overlap', () => {
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const events: FeedEvent[] = [];
  const add = (event: object): void => void events.push({ seq: events.length + 1, atMs: (events.length + 1) * 10, ...event } as FeedEvent);
  const addActor = (sessionId: string, name: string, definitionId?: string): void =>
    add({ type: '@xstate.actor', sessionId, rootId: sessionId, programId: 'p', name, kind: 'machine', definitionId });
  const job = definitionOf(createMachine({ id: 'job' }));
  store.definitions.set(job.id, job);
  const addSnapshot = (sessionId: string, value: string, status = 'active'): void =>
    add({
      type: '@xstate.snapshot',
      sessionId,
      rootId: sessionId,
      eventType: 'go',
      changes: [
        [['value'], value],
        [['status'], status],
      ],
      taken: [],
    });
  addActor('a', 'lamp');
  addSnapshot('a', 'red');
  addSnapshot('a', 'green');
  addSnapshot('a', 'green', 'done');
  addActor('b', 'lamp');
  addSnapshot('b', 'red');
  for (const [sessionId, name] of [
    ['c', 'x:2'],
    ['d', 'x:3'],
  ] as const) {
    addActor(sessionId, name, job.id);
    addSnapshot(sessionId, 'busy');
  }
  for (const event of events) store.add(event);
  const labelsByLane = Object.fromEntries(rootLanes(store).map(({ name, spans }) => [name, spans.map(({ word }) => word).filter(Boolean)]));
  assert.deepEqual(labelsByLane, { lamp: ['Red', 'Green', 'Red'], job: ['1 running', '2 running'] });
  assert.deepEqual(sayRoots(store, store.positionAt(30)), ['lamp: Green']);
});

test('a cluster has lanes for its incidents, leader, term, epoch and containers', async () => {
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
    const { taskId, agentId } = world.simulation.containers.all.get(world.simulation.leader ?? '') ?? assert.fail();
    world.strike('kill-leader');
    await world.pass(60_000);
    const lanes = new Map(lanesOf(store).map(({ name, spans }) => [name, spans]));
    const labels = [...lanes.keys()].slice(4).toSorted();
    assert.deepEqual([...lanes.keys()].slice(0, 4), ['Incidents', 'Leader', 'Term', 'Epoch']);
    assert.match(labels.join(), /^demo-0 \(s\d-i1\),demo-1 \(s\d-i\d\),demo-2 \(s\d-i\d\)$/);
    const labelsOf = (name: string): string[] => lanes.get(name)?.map(({ word }) => word) ?? [];
    assert.equal(labelsOf('Incidents').length, 1);
    assert.equal(labelsOf('Incidents')[0], `SIGKILL to the leader demo-0 (${agentId})`);
    // The simulator decides which of the two orders below this is.
    const [before, after, ...later] = labelsOf('Leader').filter((word) => word !== 'no leader');
    assert.deepEqual([after, later], [labels[0], []]);
    assert.equal(before, containerLabel(taskId, 'demo-0'));
    const terms = labelsOf('Term').map(Number);
    assert.ok(terms.length >= 2 && terms.every((term, k) => k === 0 || term > (terms[k - 1] ?? 0)), terms.join());
    assert.ok(labelsOf('Epoch').length >= 2);
    const containerLabels = labels.flatMap(labelsOf);
    assert.ok(
      containerLabels.some((word) => word.startsWith(`${before}: `)),
      `a lane shows the earlier hostname: ${containerLabels.join()}`,
    );
    world.strike('freeze-gateway');
    await world.pass(1_000);
    assert.equal(lanesOf(store).find(({ name }) => name === 'Faults')?.spans.length, 1, 'an ongoing fault has its own lane');
    for (const spans of lanes.values()) {
      for (const [k, { startMs }] of spans.entries()) assert.ok(k === 0 || startMs >= (spans[k - 1]?.endMs ?? Infinity));
      assert.equal(
        spans.at(-1)?.endMs ?? null,
        spans === lanes.get('Incidents') ? spans.at(-1)?.endMs : null,
        'the last span is still open',
      );
    }
  } finally {
    world.end();
  }
});

/** The containers of slots 0 and 1. Slot 0 is replaced once it is `lost`, and slot 1 gets its hostname once it is `renamed`. */
function cluster(leader: 0 | 1 | null, stage: 'healthy' | 'lost' | 'renamed'): Partial<ClusterFacts> {
  const tasks = [`demo-s0-g1-i${stage === 'healthy' ? 1 : 2}`, 'demo-s1-g1-i1'];
  const names = { healthy: tasks, lost: [null, tasks[1]], renamed: [tasks[1], null] }[stage].map((taskId) => taskId ?? null);
  const containers = tasks.map((taskId, slot) => {
    return [slot, { slot, taskId, name: names.includes(taskId) ? `demo-${names.indexOf(taskId)}` : null, etcd: {} }];
  });
  return {
    names,
    leader: leader === null ? null : { taskId: `demo-s${leader}-g1-i1`, memberId: 'm', raftTerm: String(2 + leader) },
    containers: Object.fromEntries(containers) as ClusterFacts['containers'],
    exposure: { epoch: 1, container: null },
    tags: [],
    masters: { tags: ['receivingHeartbeats'], addresses: [], leading: null },
    daemons: [],
    waitingFor: [],
  };
}

const [killed, gap, elected] = ['demo-0 (s0-i1)', 'no leader', 'demo-0 (s1-i1)'];
for (const [order, between, expected] of [
  ['the loss is reported before the election', [cluster(0, 'lost'), cluster(null, 'lost'), cluster(1, 'lost')], [killed, gap, elected]],
  ['the election is reported before the loss', [cluster(1, 'healthy'), cluster(1, 'lost')], [killed, elected]],
] as const)
  test(`the Leader lane shows the change of leader if ${order}`, () => {
    const store = new Store();
    store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
    for (const [k, facts] of [cluster(0, 'healthy'), ...between, cluster(1, 'renamed')].entries())
      store.add({ type: '@inspector.facts', seq: k + 1, atMs: k * 1_000, changes: [[[], facts as Json]] });
    const spans = lanesOf(store).find(({ name }) => name === 'Leader')?.spans ?? [];
    const drawn = blocksOf(spans, 0, 10_000, 10_000, 0.01);
    assert.deepEqual(
      drawn.map(({ word }) => word),
      expected,
    );
    assert.equal(spans.at(-1)?.startMs, 1_000 * (1 + between.findIndex(({ leader }) => leader?.raftTerm === '3')));
  });
