import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { createActor, fromPromise, setup, toPromise } from 'xstate';
import { definitionOf } from '#inspector/definition.ts';
import type { ActorState, FeedEvent, MachineDefinition, StateDefinition } from '#inspector/feed-format.ts';
import { revealing } from '#inspector/chart/opening.ts';
import { conditionOf } from '#inspector/web/model/condition.ts';
import { FailureLog, isFailure } from '#inspector/web/model/failures.ts';
import { find } from '#inspector/web/model/find.ts';
import { standAt } from '#inspector/web/model/outcome.ts';
import { parsePlace, placeIn, sayPlace, type Place } from '#inspector/web/model/place.ts';
import { sayAge, sayDuration, sayTime } from '#inspector/web/model/say.ts';
import { mostLines, others, Sequence } from '#inspector/web/model/sequence.ts';
import { Store } from '#inspector/web/model/store.ts';
import { activePaths, leafPaths, sameValue } from '#inspector/web/model/values.ts';
import { nextTimerOf, possibleNext, sayEventType } from '#inspector/web/model/waiting.ts';
import { law } from '../../../support/laws.ts';
import { manualClock, watch } from '../parts.ts';

const text = fc.option(fc.string({ minLength: 1 }), { nil: null });

const plain = { noNullPrototype: true } as const;
const place: fc.Arbitrary<Place> = fc.record(
  {
    view: fc.option(fc.constantFrom('cluster', 'chart', 'story')),
    actor: text,
    moment: fc.option(fc.nat(), { nil: null }),
    run: text,
    filter: fc.record({ failures: fc.boolean(), about: text, kind: text, inner: fc.boolean() }, plain),
    incident: fc.option(fc.nat(), { nil: null }),
    pin: fc.option(fc.nat(), { nil: null }),
    state: text,
    span: fc.option(
      fc.tuple(fc.nat(), fc.nat()).map(([from, more]) => [from, from + more + 1] as const),
      { nil: null },
    ),
  },
  plain,
);
law(
  'every place in the page survives a round trip through its URL fragment',
  fc.property(place, (here) => assert.deepEqual(parsePlace(sayPlace(here)), here)),
);

test('an invalid URL fragment opens the default view at the live position', () => {
  for (const hash of ['', '#', '#at=-3', '#at=1e9', '#at=%%', '#&&&=']) {
    const { view, moment } = parsePlace(hash);
    assert.deepEqual({ view, moment }, { view: null, moment: null }, hash);
  }
});

test("a link's position, pin, incident and zoom are dropped if it is opened on another run", () => {
  for (const hash of ['#at=7', '#pin=7', '#incident=7', '#from=1&to=2']) {
    const here = placeIn(parsePlace(`${hash}&view=chart&actor=a`), 'one');
    assert.equal(here.run, 'one', hash);
    assert.deepEqual(placeIn(parsePlace(sayPlace(here)), 'one'), here);
    assert.deepEqual(placeIn(here, 'another'), parsePlace('#view=chart&actor=a'));
  }
  assert.equal(placeIn(parsePlace('#view=chart'), 'one').run, null);
});

test('durations, ages and times are formatted for reading', () => {
  assert.deepEqual([0, 999, 1_000, 3_240, 10_000, 59_400, 60_000, 70_000, 3_600_000, 3_720_000].map(sayDuration), [
    '0 ms',
    '999 ms',
    '1 s',
    '3.2 s',
    '10 s',
    '59 s',
    '1 min',
    '1 min 10 s',
    '1 h',
    '1 h 2 min',
  ]);
  assert.deepEqual([0, 1_900, 61_000].map(sayAge), ['just now', '1 s', '1 min']);
  assert.match(sayTime(1_700_000_000_007), /^\d\d:\d\d:\d\d\.007$/);
});

test('activePaths lists every path of a state value, and leafPaths only the innermost', () => {
  const value = { serving: { life: 'running', session: { connected: 'hearing' } } };
  assert.deepEqual(activePaths(value), [
    'serving',
    'serving.life',
    'serving.life.running',
    'serving.session',
    'serving.session.connected',
    'serving.session.connected.hearing',
  ]);
  assert.deepEqual(leafPaths(value), ['serving.life.running', 'serving.session.connected.hearing']);
  assert.ok(sameValue(value, structuredClone(value)));
  assert.ok(!sameValue(value, { serving: { life: 'running' } }));
});

const leaf = (key: string, more: Partial<StateDefinition> = {}): StateDefinition => ({
  id: `m.${key}`,
  key,
  type: 'atomic',
  tags: [],
  entry: [],
  exit: [],
  invokes: [],
  transitions: [],
  states: [],
  ...more,
});
const machine: MachineDefinition = {
  id: 'm1',
  machineId: 'm',
  root: {
    ...leaf(''),
    id: 'm',
    key: 'm',
    type: 'compound',
    initial: 'm.a',
    transitions: [{ event: 'stop', index: 0, kind: 'event', actions: [], targets: ['m.b'], reenter: false }],
    states: [
      leaf('a', {
        invokes: [{ id: 'fetch', src: 'fetch' }],
        transitions: [
          { event: 'go', index: 0, kind: 'event', guard: 'isReady', actions: [], targets: ['m.b'], reenter: false },
          { event: 'xstate.after.500.m.a', index: 0, kind: 'after', delay: 500, actions: [], targets: ['m.b'], reenter: false },
        ],
      }),
      leaf('b'),
    ],
  },
};
const actor: ActorState = {
  sessionId: 'x:1',
  rootId: 'x:1',
  programId: 'p',
  name: 'm',
  kind: 'machine',
  definitionId: 'm1',
  createdSeq: 1,
  createdMs: 0,
  sinceMs: 0,
  last: null,
  snapshot: { status: 'active', value: 'a' },
  timers: { t: { id: 't', eventType: 'xstate.after.500.m.a', delayMs: 500, dueMs: 700 } },
};

test('possible transitions are listed innermost first, delayed ones with their timer, and none for a finished actor', () => {
  const next = possibleNext(machine, actor);
  assert.deepEqual(
    next.map(({ state, transition, timer }) => [state.key, transition.event, timer?.dueMs ?? null]),
    [
      ['a', 'go', null],
      ['a', 'xstate.after.500.m.a', 700],
      ['m', 'stop', null],
    ],
  );
  assert.deepEqual(possibleNext(machine, { ...actor, snapshot: { status: 'done', value: 'b' } }), []);
  // If a program reports no timers, they are estimated from the state's entry time.
  const estimated = possibleNext(machine, { ...actor, timers: {} }, (path) => (path === 'a' ? 300 : null));
  assert.deepEqual(
    estimated.map(({ timer, isReckoned }) => [timer?.dueMs ?? null, isReckoned]),
    [
      [null, false],
      [800, true],
      [null, false],
    ],
  );
  assert.deepEqual(nextTimerOf(actor), actor.timers['t']);
});

test("XState's built-in event types get readable labels", () => {
  const labels = {
    'xstate.done.actor.fetch': 'fetch is done',
    'xstate.error.actor.fetch': 'fetch failed',
    'xstate.init': 'start',
    'xstate.after.1500.m.a': '1.5 s in a',
    'xstate.after.backoff.m.a': 'backoff in a',
    'task.lost': 'task.lost',
    'xstate.promise.resolve': 'resolved',
    'xstate.after(700)#zoo.work.two': '700 ms in two',
    'done.invoke.fetch': 'fetch is done',
    'error.platform.fetch': 'fetch failed',
  };
  for (const [type, words] of Object.entries(labels)) assert.equal(sayEventType(type), words);
});

test('the event of a constant named delay shows its duration, unless two versions of the machine disagree', () => {
  const withDelay = (retry: number): [string, MachineDefinition] => [
    String(retry),
    definitionOf(setup({ delays: { retry } }).createMachine({ id: 'm', initial: 'a', states: { a: { after: { retry: 'b' } }, b: {} } })),
  ];
  assert.equal(sayEventType('xstate.after.retry.m.a', new Map([withDelay(1_500)])), '1.5 s in a');
  assert.equal(sayEventType('xstate.after.retry.m.a', new Map([withDelay(1_500), withDelay(700)])), 'retry in a');
});

const message = (seq: number, from: string, to: string, type: string, more: object = {}): FeedEvent => ({
  type: '@xstate.event',
  seq,
  atMs: seq * 10,
  sessionId: to,
  rootId: 'root',
  sourceId: from,
  event: { type, ...more },
});
const actorEvent = (seq: number, sessionId: string): FeedEvent => ({
  type: '@xstate.actor',
  seq,
  atMs: seq * 10,
  sessionId,
  rootId: 'root',
  parentId: 'root',
  programId: 'p',
  name: sessionId,
  kind: 'machine',
});

test('a failure is an XState error event or an entry into a state with a bad tone, regardless of event names', () => {
  const isBad = (type: string, more: object = {}): boolean => isFailure(message(1, 'a', 'b', type, more));
  for (const type of ['xstate.error.actor.x', 'error.platform.x', 'xstate.promise.reject']) assert.ok(isBad(type), type);
  for (const type of ['leader.lost', 'form.failed', 'error', 'lost.luggage.found', 'xstate.done.actor.x']) assert.ok(!isBad(type), type);

  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const trouble = leaf('b', { words: { name: 'lost', tone: 'bad' } });
  store.definitions.set('m1', { ...machine, root: { ...machine.root, states: [leaf('a'), trouble] } });
  store.add({ ...actorEvent(1, 'x'), definitionId: 'm1' } as FeedEvent);
  const addTransition = (seq: number, value: string): void => {
    store.add(message(seq, 'a', 'x', 'news'));
    store.add({ type: '@inspector.decision', seq: seq + 1, atMs: seq, sessionId: 'x', causeSeq: seq, sentence: 'x goes on' });
    store.add({
      type: '@xstate.snapshot',
      seq: seq + 2,
      atMs: seq,
      sessionId: 'x',
      rootId: 'root',
      eventType: 'news',
      causeSeq: seq,
      changes: [[['value'], value]],
      taken: [],
    });
  };
  addTransition(2, 'a');
  addTransition(5, 'b');
  const marked = Array.from({ length: 7 }, (_, k) => store.isFailure(store.entries.at(store.positionOf(k + 1)) ?? assert.fail()));
  assert.deepEqual(marked, [false, false, false, false, true, true, false], 'the triggering event and its decision are marked');
  // A child's decision arrives after its snapshot, because the parent forwards it.
  store.add({ type: '@inspector.decision', seq: 8, atMs: 8, sessionId: 'x', causeSeq: 5, sentence: 'x is lost' });
  assert.ok(store.isFailure(store.entries.at(store.last) ?? assert.fail()));
});

test('a repeated failure is marked once and counted, until the actor succeeds or the error changes', () => {
  const log = new FailureLog();
  let seq = 0;
  const nextMessage = (type: string, more: object = {}, to = 'b'): FeedEvent => message(++seq, 'a', to, type, more);
  const marks = (event: FeedEvent): boolean => log.isNew(event);
  const first = nextMessage('xstate.error.actor.list', { error: { message: 'no quorum' } });
  assert.ok(marks(first));
  for (let n = 0; n < 30; n += 1) assert.ok(!marks(nextMessage('xstate.error.actor.list', { error: { message: 'no quorum' } })));
  assert.equal(log.againOf(first), 30);
  assert.ok(marks(nextMessage('xstate.error.actor.list', { error: { message: 'unreachable' } })), 'a different error');
  assert.ok(!marks(nextMessage('xstate.error.actor.list', { error: { message: 'no quorum' } })), 'the earlier error again');
  assert.ok(marks(nextMessage('xstate.error.actor.list', { error: { message: 'no quorum' } }, 'c')), 'the same error in another actor');
  assert.ok(!marks(nextMessage('xstate.done.actor.list')), 'a success');
  assert.ok(marks(nextMessage('xstate.error.actor.list', { error: { message: 'no quorum' } })), 'a failure after the success');

  const say = (sentence: string): FeedEvent => ({ type: '@inspector.decision', seq: ++seq, atMs: seq, sessionId: 'b', sentence });
  assert.deepEqual(
    ['away', 'away', 'there', 'away'].map((sentence) => log.isNew(say(sentence), sentence === 'away')),
    [true, false, false, true],
  );
});

test('a repeating cycle of messages is collapsed and counted until a different message arrives', () => {
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const sequence = new Sequence(store, () => true, false);
  for (const [index, id] of ['a', 'b'].entries()) store.add(actorEvent(index + 1, id));
  let seq = 1_000;
  const round = (...types: string[]): void => {
    seq += 1_000;
    for (const type of types) store.add(message(++seq, 'a', 'b', type));
    sequence.read();
  };
  for (let k = 0; k < 20; k += 1) {
    round('listed', 'whole');
    if (k % 3 === 0) round('stored');
  }
  round('xstate.error.actor.task');
  for (let k = 0; k < 5; k += 1) round('listed', 'whole');
  round('end');
  assert.deepEqual(
    sequence.rows
      .map((row) =>
        row.kind === 'message' ? `${row.event.event.type} ×${row.count}` : row.kind === 'idle' ? (row.isBusy ? 'busy' : 'idle') : row.kind,
      )
      .filter((row) => row !== 'idle'),
    [
      'listed ×1',
      'whole ×1',
      'busy',
      'stored ×7',
      'listed ×19',
      'whole ×19',
      'xstate.error.actor.task ×1',
      'busy',
      'listed ×5',
      'whole ×5',
      'end ×1',
    ],
  );
  // Collapsing preserves the order of the rows and the total idle time.
  const positions = sequence.rows.map(({ position }) => position);
  assert.deepEqual(
    positions,
    positions.toSorted((a, b) => a - b),
  );
  const idleMs = sequence.rows.reduce((sum, row) => sum + (row.kind === 'idle' ? row.forMs : 0), 0);
  assert.ok(idleMs > 33 * 9_900, `${idleMs}`);
});

test('actors of the same name get a lifeline per program, but successive Regent daemons share one', () => {
  const linesOf = (kind: 'native' | 'xstate5'): readonly string[] => {
    const store = new Store();
    store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
    for (const [k, id] of ['p1', 'p2'].entries()) {
      store.add({ type: '@inspector.program', seq: 10 * k + 1, atMs: k, program: { id, kind, label: `program ${k + 1}` } });
      store.add({
        type: '@xstate.actor',
        seq: 10 * k + 2,
        atMs: k,
        sessionId: `${id}/x`,
        rootId: `${id}/x`,
        programId: id,
        name: 'lamp',
        kind: 'machine',
      });
      store.add({ type: '@xstate.event', seq: 10 * k + 3, atMs: k, sessionId: `${id}/x`, rootId: `${id}/x`, event: { type: 'press' } });
    }
    const sequence = new Sequence(store, () => true, false);
    sequence.read();
    return sequence.lines.toSorted();
  };
  assert.deepEqual(linesOf('xstate5'), ['lamp', 'lamp · program 2', 'outside']);
  assert.deepEqual(linesOf('native'), ['lamp', 'outside']);
});

test('a sequence diagram merges identical messages, folds idle time, limits its lifelines and reads each event once', () => {
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const sequence = new Sequence(store, () => true, false);
  for (const [index, id] of ['a', 'b'].entries()) store.add(actorEvent(index + 1, id));
  store.add(message(3, 'a', 'b', 'hello'));
  store.add(message(4, 'a', 'b', 'hello'));
  store.add(message(5, 'b', 'a', 'answer'));
  store.add(message(6, 'a', 'a', 'xstate.after.1.m.a'));
  store.add(message(1_000, 'a', 'b', 'hello'));
  assert.equal(sequence.read(), true);
  assert.equal(sequence.read(), false);
  assert.deepEqual(
    sequence.rows.map((row) =>
      row.kind === 'message'
        ? `${row.from}→${row.to} ${row.event.event.type} ${row.count}`
        : row.kind === 'idle'
          ? `idle ${row.forMs}`
          : row.kind,
    ),
    ['a→b hello 2', 'b→a answer 1', 'idle 9950', 'a→b hello 1'],
  );
  // An ignored message is omitted, even from a merged row, unless it is a failure.
  const ignored = (seq: number, causeSeq: number): FeedEvent => ({
    type: '@xstate.snapshot',
    seq,
    atMs: seq * 10,
    sessionId: 'b',
    rootId: 'root',
    eventType: 'x',
    causeSeq,
    changes: [],
    taken: [],
  });
  store.add(message(1_001, 'a', 'b', 'hello'));
  store.add(ignored(1_002, 1_001));
  store.add(message(1_003, 'a', 'b', 'leader.gained'));
  store.add(ignored(1_004, 1_003));
  store.add(message(1_005, 'a', 'b', 'xstate.error.actor.task'));
  store.add(ignored(1_006, 1_005));
  sequence.read();
  assert.deepEqual(
    sequence.rows.slice(3).map((row) => (row.kind === 'message' ? `${row.event.event.type} ${row.count}` : row.kind)),
    ['hello 1', 'xstate.error.actor.task 1'],
  );
  const unfiltered = new Sequence(store, () => true, true);
  unfiltered.read();
  assert.deepEqual(
    unfiltered.rows.slice(-3).map((row) => (row.kind === 'message' ? `${row.event.event.type} ${row.count}` : row.kind)),
    ['hello 2', 'leader.gained 1', 'xstate.error.actor.task 1'],
  );
  for (let k = 0; k < 30; k += 1) {
    store.add(actorEvent(2_000 + 2 * k, `actor-${k}`));
    store.add(message(2_001 + 2 * k, 'a', `actor-${k}`, 'hello'));
  }
  sequence.read();
  assert.equal(sequence.lines.length, mostLines);
  assert.ok(sequence.rows.some((row) => row.kind === 'message' && row.to === others));
  assert.equal(sequence.indexAt(-1), -1);
  assert.equal(sequence.indexAt(store.last), sequence.rows.length - 1);
});

test('a search for a time of day finds its latest occurrence, also across midnight', () => {
  const store = new Store();
  const midnightMs = new Date(2026, 5, 2).getTime();
  const begin = { type: 'frame', seq: 0, atMs: midnightMs - 600_000, programs: [], actors: [], facts: null, decisions: [] } as const;
  store.frame(begin, 0);
  for (let minute = -9; minute <= 10; minute += 1)
    store.add({ type: '@inspector.decision', seq: minute + 10, atMs: midnightMs + minute * 60_000, sentence: 'it goes on' });
  const found = (text: string): unknown => find(store, text).map(({ kind, moment }) => [kind, moment]);
  assert.deepEqual(found('23:55'), [['Time', 5]]);
  assert.deepEqual(found('0:05'), [['Time', 15]]);
  assert.deepEqual(found('00:05:30'), [['Time', 15]]);
  assert.deepEqual(found('12:00'), [], 'that time is before the oldest retained event');
});

test('the search finds a root promise actor, and its output after it has resolved', async () => {
  const clock = manualClock();
  const { source, events } = watch(clock);
  const load = createActor(
    fromPromise(() => Promise.resolve({ pages: 7 })),
    { id: 'load', inspect: source.inspect },
  ).start();
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const search = (): unknown => {
    for (const event of events) store.add(event);
    const [found] = find(store, 'load');
    const state = standAt(store, found?.actor ?? '', store.last);
    return [found?.kind, found?.note, state && conditionOf(state, store.programs.last ?? []).word, state?.snapshot.output];
  };
  assert.deepEqual(search(), ['Actor', 'effect', null, undefined]);
  await toPromise(load);
  assert.deepEqual(search(), ['Actor', 'stopped', 'done', { pages: 7 }]);
});

test('the search finds a nested state, and revealing it unfolds its ancestors', () => {
  const store = new Store();
  store.frame({ type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] }, 0);
  const outer = leaf('outer', { id: 'm.outer', states: [leaf('inner', { id: 'm.outer.inner' })] });
  const definition = { ...machine, root: { ...machine.root, states: [outer, leaf('other', { id: 'm.other' })] } };
  store.definitions.set('m1', definition);
  store.add({ ...actorEvent(1, 'x'), definitionId: 'm1' } as FeedEvent);
  const [state] = find(store, 'inner');
  assert.deepEqual([state?.actor, state?.state], ['x', 'm.outer.inner']);
  const opening = { collapsed: new Set(['m.outer', 'm.other']), isOverview: true };
  assert.deepEqual(revealing(definition, opening, 'm.outer.inner'), { collapsed: new Set(['m.other']), isOverview: true });
  assert.deepEqual(revealing(definition, opening, 'm.outer'), opening);
  assert.deepEqual(revealing(definition, opening, null), opening);
});
