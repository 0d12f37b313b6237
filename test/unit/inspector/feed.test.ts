import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assign, createActor, createMachine, emit, enqueueActions, fromPromise, raise, sendParent, setup } from 'xstate';
import { createFactsTeller } from '#inspector/facts-teller.ts';
import { applyEvent, copyState, frameOf, stateOf } from '#inspector/feed-state.ts';
import { clusterIn, type ClusterFacts } from '../../../src/inspector/facts.ts';
import type { FeedEvent, KeyFrame } from '#inspector/feed-format.ts';
import { createRedactor } from '#inspector/plain.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';
import { manualClock, makeFeed, run, watch } from './parts.ts';

const lamp = setup({
  types: {
    context: {} as { count: number; kept: { readonly a: number } },
    events: {} as { type: 'press'; by: string } | { type: 'smash' } | { type: 'nothing' },
  },
  guards: { isWhole: ({ context }) => context.count < 3 },
}).createMachine({
  id: 'lamp',
  context: { count: 0, kept: { a: 1 } },
  initial: 'dark',
  states: {
    dark: { on: { press: { guard: 'isWhole', target: 'lit', actions: assign({ count: ({ context }) => context.count + 1 }) } } },
    lit: { tags: 'bright', after: { 500: 'dark' }, on: { press: 'dark', smash: 'broken' } },
    broken: { type: 'final' },
  },
});

const child = setup({
  types: { events: {} as { type: 'go' } },
  actions: { tell: sendParent({ type: 'decision', sentence: 'the child goes' }) },
}).createMachine({
  id: 'child',
  on: { go: { actions: 'tell' } },
});
const parent = setup({
  types: {
    events: {} as { type: 'decision'; sentence: string } | { type: 'start' },
    emitted: {} as { type: 'decision'; sentence: string },
  },
  actors: { child, work: fromPromise(() => Promise.resolve(42)) },
}).createMachine({
  id: 'parent',
  invoke: { id: 'child', src: 'child' },
  on: { decision: { actions: emit(({ event }) => ({ type: 'decision' as const, sentence: event.sentence })) } },
  initial: 'idle',
  states: {
    idle: { on: { start: { target: 'working', actions: emit({ type: 'decision', sentence: 'work begins' }) } } },
    working: { invoke: { id: 'work', src: 'work', onDone: 'done' } },
    done: {},
  },
});

const ofType = <T extends FeedEvent['type']>(events: readonly FeedEvent[], type: T): Extract<FeedEvent, { type: T }>[] =>
  events.filter((event): event is Extract<FeedEvent, { type: T }> => event.type === type);
const last = <T>(list: readonly T[]): T => list.at(-1) ?? assert.fail('the list is empty');

test('a transition is reported with its source, event, index, guard, changes and cause', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const actor = run(lamp, watched, clock);
  actor.send({ type: 'press', by: 'me' });
  const message = last(ofType(watched.events, '@xstate.event'));
  const snapshot = last(ofType(watched.events, '@xstate.snapshot'));
  assert.deepEqual(message.event, { type: 'press', by: 'me' });
  assert.equal(snapshot.causeSeq, message.seq);
  assert.deepEqual(snapshot.taken, [{ source: 'lamp.dark', event: 'press', index: 0, guard: 'isWhole', targets: ['lamp.lit'] }]);
  assert.deepEqual(snapshot.changes, [
    [['value'], 'lit'],
    [['tags'], ['bright']],
    [['context', 'count'], 1],
  ]);
  assert.deepEqual(watched.troubles, []);
});

test('emitted events are reported, and so are guard results if a guard failed, also after provide()', () => {
  const clock = manualClock();
  const isNever = (): boolean => false;
  const door = setup({
    types: { emitted: {} as { type: 'never' } | { type: 'opened'; by: string } },
    guards: { isNever, isOpen: () => true },
  }).createMachine({
    on: {
      push: [
        { guard: 'isNever', actions: emit({ type: 'never' }) },
        { guard: 'isOpen', actions: emit({ type: 'opened', by: 'push' }) },
      ],
    },
  });
  for (const make of [() => door, () => door.provide({ guards: { isOpen: () => true } })]) {
    const machine = make();
    const watched = watch(clock);
    run(machine, watched, clock).send({ type: 'push' });
    const { asked, emitted } = last(ofType(watched.events, '@xstate.snapshot'));
    assert.deepEqual(asked, [
      { guard: 'isNever', said: false },
      { guard: 'isOpen', said: true },
    ]);
    assert.deepEqual(emitted, [{ type: 'opened', by: 'push' }]);
    assert.deepEqual(watched.troubles, []);
  }
});

test('inherited and replaced guards still work under inspection, and calls from can() are not reported', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const inherited = Object.create({ isOpen: () => false }) as { isOpen: () => boolean };
  const door = createMachine(
    { initial: 'shut', states: { shut: { on: { push: { guard: 'isOpen', target: 'open' } } }, open: {} } },
    {
      guards: inherited,
    },
  );
  const actor = run(door, watched, clock);
  const push = { type: 'push' };
  for (let k = 0; k < 30; k += 1) assert.equal(actor.getSnapshot().can(push), false);
  actor.send(push);
  assert.deepEqual(last(ofType(watched.events, '@xstate.snapshot')).asked, [{ guard: 'isOpen', said: false }]);
  inherited.isOpen = () => true;
  actor.send(push);
  assert.equal(actor.getSnapshot().value, 'open');
  assert.equal(last(ofType(watched.events, '@xstate.snapshot')).asked, undefined);
});

test('a root actor whose transition throws is reported as failed, although XState sends no inspection event', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const fragile = createMachine({
    on: {
      break: {
        actions: assign(() => {
          throw new Error('broken');
        }),
      },
    },
  });
  const actor = createActor(fragile, { inspect: watched.source.inspect });
  actor.subscribe({ error: () => {} });
  actor.start();
  actor.send({ type: 'break' });
  clock.advance(1_000);
  const { snapshot } = watched.feed.state.actors.get(actor.sessionId) ?? assert.fail();
  assert.deepEqual([snapshot.status, snapshot.error], ['error', { '@type': 'Error', message: 'broken' }]);
});

test('an ignored event is reported with no transitions and no changes', () => {
  const clock = manualClock();
  const watched = watch(clock);
  run(lamp, watched, clock).send({ type: 'nothing' });
  const { taken, changes, eventType } = last(ofType(watched.events, '@xstate.snapshot'));
  assert.deepEqual({ taken, changes, eventType }, { taken: [], changes: [], eventType: 'nothing' });
});

test('a timer is reported with its due time, and removed when it fires or its state is exited', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const actor = run(lamp, watched, clock);
  const timers = () => Object.values(watched.feed.state.actors.get(actor.sessionId)?.timers ?? {});
  clock.advance(100);
  actor.send({ type: 'press', by: 'me' });
  assert.deepEqual(timers(), [
    { id: 'xstate.after.500.lamp.lit', eventType: 'xstate.after.500.lamp.lit', delayMs: 500, dueMs: clock.now() + 500 },
  ]);
  actor.send({ type: 'press', by: 'me' });
  assert.deepEqual(timers(), []);
  actor.send({ type: 'press', by: 'me' });
  assert.equal(timers().length, 1);
  clock.advance(500);
  assert.deepEqual(timers(), []);
  const fired = last(ofType(watched.events, '@xstate.event'));
  assert.equal(fired.timerId, 'xstate.after.500.lamp.lit');
  assert.equal(actor.getSnapshot().value, 'dark');
});

test('a decision is linked to the event that caused it, even if a parent actor forwarded it', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const actor = run(parent, watched, clock);
  actor.send({ type: 'start' });
  const [first] = ofType(watched.events, '@inspector.decision');
  const start = ofType(watched.events, '@xstate.event').find(({ event }) => event.type === 'start');
  assert.equal(first?.sentence, 'work begins');
  assert.equal(first?.causeSeq, start?.seq);
  assert.equal(first?.sessionId, actor.sessionId);

  const ref = actor.getSnapshot().children.child;
  ref?.send({ type: 'go' });
  const second = last(ofType(watched.events, '@inspector.decision'));
  const go = ofType(watched.events, '@xstate.event').find(({ event }) => event.type === 'go');
  assert.equal(second.sentence, 'the child goes');
  assert.equal(second.causeSeq, go?.seq);
  assert.equal(second.sessionId, ref?.sessionId);
});

test('an actor is reported with its parent and src, and each machine definition is reported once', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const actor = run(parent, watched, clock);
  run(parent, watched, clock);
  actor.send({ type: 'start' });
  const created = ofType(watched.events, '@xstate.actor');
  const of = (name: string) => created.find((event) => event.name === name);
  assert.equal(of('root')?.kind, 'machine');
  assert.equal(of('child')?.parentId, actor.sessionId);
  assert.equal(of('child')?.src, 'child');
  assert.deepEqual([of('work')?.kind, of('work')?.src, of('work')?.definitionId], ['effect', 'work', undefined]);
  assert.equal([...watched.feed.definitions()].length, 2);
  assert.equal(watched.feed.definition(of('child')?.definitionId ?? '')?.machineId, 'child');
});

test("the feed's state drops a finished effect but retains a stopped machine", async () => {
  const clock = manualClock();
  const watched = watch(clock);
  const actor = run(parent, watched, clock);
  actor.send({ type: 'start' });
  const names = () => [...watched.feed.state.actors.values()].map(({ name, snapshot }) => `${name} ${snapshot.status}`);
  assert.deepEqual(names(), ['root active', 'child active', 'work active']);
  await new Promise(setImmediate);
  assert.deepEqual(names(), ['root active', 'child active']);
  actor.stop();
  assert.deepEqual(names(), ['root stopped', 'child stopped']);
});

test("an actor that is stopped before it starts is dropped from the feed's state", () => {
  const clock = manualClock();
  const watched = watch(clock);
  const transient = setup({ actors: { work: fromPromise(() => Promise.resolve(1)) } }).createMachine({
    initial: 'here',
    states: { here: { on: { go: 'passing' } }, passing: { invoke: { id: 'never', src: 'work' }, always: 'there' }, there: {} },
  });
  run(transient, watched, clock).send({ type: 'go' });
  assert.deepEqual(
    [...watched.feed.state.actors.values()].map(({ name }) => name),
    ['root'],
  );
});

test('a child machine that throws is reported as failed, without an error in the inspector', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const faulty = setup({ types: { events: {} as { type: 'go' } } }).createMachine({
    id: 'faulty',
    on: {
      go: {
        actions: () => {
          throw new Error('no');
        },
      },
    },
  });
  const outer = setup({ actors: { faulty } }).createMachine({
    invoke: { id: 'inner', src: 'faulty', onError: '.failed' },
    initial: 'fine',
    states: { fine: {}, failed: {} },
  });
  const actor = run(outer, watched, clock);
  const inner = (actor.getSnapshot().children as Record<string, { sessionId: string; send: (event: { type: 'go' }) => void }>)['inner'];
  inner?.send({ type: 'go' });
  const reported = watched.feed.state.actors.get(inner?.sessionId ?? '');
  assert.equal(reported?.snapshot.status, 'error');
  assert.deepEqual(reported?.snapshot.error, { '@type': 'Error', message: 'no' });
  assert.equal(actor.getSnapshot().value, 'failed');
  assert.deepEqual(watched.troubles, []);
});

test('a throwing context getter and a throwing feed reader do not affect the machine', () => {
  const clock = manualClock();
  const watched = watch(clock);
  watched.feed.read(
    () => {
      throw new Error('a reader of no use');
    },
    () => {},
  );
  const bad = setup({ types: { context: {} as { count: number; odd: object } } }).createMachine({
    id: 'bad',
    context: {
      count: 0,
      odd: {
        get thrown() {
          throw new Error('not to be read');
        },
      },
    },
    on: { go: { actions: [assign({ count: ({ context }) => context.count + 1 }), raise({ type: 'again' })] } },
  });
  const actor = run(bad, watched, clock);
  actor.send({ type: 'go' });
  assert.equal(actor.getSnapshot().context.count, 1);
  assert.equal(actor.getSnapshot().status, 'active');
  assert.ok(watched.troubles.length > 0);
});

test('the ring buffer retains the configured minimum of events, drops older ones and reports its oldest position', () => {
  const feed = makeFeed(manualClock(), { keep: 3_000 });
  for (let n = 0; n < 10_000; n += 1) feed.append({ type: '@inspector.decision', sentence: `decision ${n}` });
  assert.equal(feed.state.seq, 10_000);
  const kept = [...(feed.textsAfter(feed.oldestSeq()) ?? [])];
  assert.equal(kept.length, 10_000 - feed.oldestSeq());
  assert.ok(kept.length >= 3_000 && kept.length <= 4_000, `${kept.length} are kept`);
  assert.equal(feed.textsAfter(feed.oldestSeq() - 1), null);
  assert.equal(feed.frameAt(feed.oldestSeq() - 1), null);
  assert.equal(feed.textsAfter(10_001), null);
  assert.deepEqual([...(feed.textsAfter(10_000) ?? [])], []);
  assert.equal((JSON.parse(kept[0] ?? '') as FeedEvent).seq, feed.oldestSeq() + 1);
});

test('the state at any retained position can be reconstructed exactly', () => {
  const clock = manualClock();
  const watched = watch(clock, { keep: 2_000 });
  const frames = new Map<number, KeyFrame>();
  watched.feed.read(
    (event) => {
      if (event.seq % 97 === 0) frames.set(event.seq, structuredClone(frameOf(copyState(watched.feed.state))));
    },
    () => {},
  );
  const actor = run(lamp, watched, clock);
  for (let n = 0; n < 2_500; n += 1) {
    actor.send({ type: 'press', by: `${n}` });
    if (n % 7 === 0) clock.advance(600);
  }
  const { feed } = watched;
  assert.ok(feed.oldestSeq() > 0);
  let seen = 0;
  for (const [seq, frame] of frames) {
    if (seq < feed.oldestSeq()) continue;
    seen += 1;
    assert.deepEqual(feed.frameAt(seq), frame);
  }
  assert.ok(seen > 15);
  // Replay the events from the oldest frame, as the page does.
  const state = stateOf(structuredClone(feed.frameAt(feed.oldestSeq()) ?? assert.fail()));
  for (const text of feed.textsAfter(feed.oldestSeq()) ?? []) applyEvent(state, JSON.parse(text) as FeedEvent);
  assert.deepEqual(structuredClone(frameOf(state)), structuredClone(frameOf(feed.state)));
});

const poller = setup({
  types: { context: {} as { rounds: number; seen: string } },
  actors: { ask: fromPromise(() => Promise.resolve('the same')) },
}).createMachine({
  id: 'poller',
  context: { rounds: 0, seen: '' },
  initial: 'asking',
  states: {
    asking: {
      invoke: {
        id: 'ask',
        src: 'ask',
        onDone: { target: 'pausing', actions: assign(({ context, event }) => ({ rounds: context.rounds + 1, seen: event.output })) },
      },
    },
    pausing: {
      entry: enqueueActions(({ context, enqueue }) => {
        if (context.rounds % 400 === 0) enqueue.sendParent({ type: 'news', rounds: context.rounds });
      }),
      after: { 10: 'asking' },
    },
  },
});
const owner = setup({
  types: { context: {} as { news: number }, events: {} as { type: 'news'; rounds: number } | { type: 'work' } },
  actors: { poller },
}).createMachine({
  id: 'owner',
  context: { news: 0 },
  invoke: { id: 'poller', src: 'poller' },
  on: { news: { actions: assign({ news: ({ event }) => event.rounds }) }, work: {} },
});

test('a quiet day is summarized, and its log entries, its disturbance and its final state are retained', async () => {
  const clock = manualClock();
  const watched = watch(clock, { routine: ['poller'], isQuiet: (facts) => facts?.['isWell'] === true });
  const { feed, events } = watched;
  const actor = run(owner, watched, clock);
  const rounds = 6_000;
  let disturbedSeq = 0;
  for (let round = 0; round < rounds; round += 1) {
    await new Promise(setImmediate);
    clock.advance(86_400_000 / rounds);
    actor.send({ type: 'work' });
    feed.append({ type: '@inspector.facts', changes: [[[], { isWell: round !== 1_000, round }]] });
    if (round === 1_000) disturbedSeq = feed.state.seq;
    if (round === 2_000) feed.append({ type: '@inspector.decision', sentence: 'a quiet remark' });
  }
  assert.equal(feed.oldestSeq(), 0);
  const kept = [...(feed.textsAfter(0) ?? [])].map((text) => JSON.parse(text) as FeedEvent);
  assert.ok(events.length > 40_000 && kept.length < 9_000, `${kept.length} of ${events.length}`);
  assert.ok(kept.some((event) => event.type === '@inspector.decision' && event.sentence === 'a quiet remark'));
  const isBefore = ({ seq }: FeedEvent): boolean => seq < disturbedSeq && seq > disturbedSeq - 1_000;
  const workNear = (all: readonly FeedEvent[]): number =>
    all.filter((event) => event.type === '@xstate.event' && event.event.type === 'work' && isBefore(event)).length;
  assert.equal(workNear(kept), workNear(events), 'the events before the disturbance');
  const state = stateOf(feed.frameAt(0) ?? assert.fail());
  for (const event of kept) applyEvent(state, event);
  const comparable = ({ facts, actors }: typeof state): unknown => [
    facts,
    [...actors.values()].map(({ snapshot, timers }) => [snapshot, timers]),
  ];
  assert.deepEqual(comparable(state), comparable(feed.state));
});

test('compaction drops old routine events, but retains all other events and the state at each segment boundary', async () => {
  const clock = manualClock();
  const watched = watch(clock, { keep: 8_000, routine: ['poller'] });
  const { feed } = watched;
  const frames: KeyFrame[] = [];
  feed.read(
    (event) => {
      if (event.seq % 1_000 === 0) frames.push(structuredClone(frameOf(copyState(feed.state))));
    },
    () => {},
  );
  const actor = run(owner, watched, clock);
  for (let round = 0; round < 2_500; round += 1) {
    await new Promise(setImmediate);
    clock.advance(10);
    if (round % 10 === 0) actor.send({ type: 'work' });
  }
  const allEvents = watched.events;
  const kept = [...(feed.textsAfter(feed.oldestSeq()) ?? [])].map((text) => JSON.parse(text) as FeedEvent);
  assert.equal(feed.oldestSeq(), 0, 'the whole run fits; without compaction, only the newest 8,000 events would');
  assert.ok(allEvents.length > 15_000 && kept.length < 8_000, `${kept.length} of ${allEvents.length}`);
  const isOwners = (event: FeedEvent): boolean => 'sessionId' in event && event.sessionId === actor.sessionId;
  // Compare as JSON, because deepEqual would print a diff of thousands of events.
  const same = (a: readonly FeedEvent[], b: readonly FeedEvent[]): boolean => JSON.stringify(a) === JSON.stringify(b);
  assert.ok(same(kept.filter(isOwners), allEvents.filter(isOwners)), 'non-routine events are retained');
  assert.ok(same(kept.slice(-5_000), allEvents.slice(-5_000)), 'recent events are not compacted');
  // A routine event is retained if it caused a non-routine one.
  const news = kept.find((event) => event.type === '@xstate.event' && event.event.type === 'news');
  assert.ok(news?.type === '@xstate.event' && kept.some(({ seq }) => seq === news.causeSeq));

  // At each segment boundary the state is exact, whether it is read from the ring buffer or replayed from the start.
  const state = stateOf(feed.frameAt(0) ?? assert.fail());
  const comparable = ({ actors, facts }: KeyFrame): unknown =>
    JSON.parse(JSON.stringify({ facts, actors: actors.map(({ sinceMs: _since, ...rest }) => rest) }));
  const unseen = [...frames];
  for (const event of kept) {
    while (unseen[0] !== undefined && unseen[0].seq < event.seq)
      assert.deepEqual(comparable(frameOf(state)), comparable(unseen.shift() as KeyFrame));
    applyEvent(state, event);
  }
  assert.ok(unseen.length < 3);
  for (const frame of frames) assert.deepEqual(comparable(feed.frameAt(frame.seq) ?? assert.fail()), comparable(frame));
});

test('an actor with a large context does not evict the events of other actors', () => {
  const clock = manualClock();
  const textsOf = (round: number): string[] => Array.from({ length: 40 }, (_, index) => `${round}.${index}`.padEnd(1_000, '.'));
  const large = setup({ types: { context: {} as { texts: string[] }, events: {} as { type: 'grow'; round: number } } }).createMachine({
    context: { texts: [] },
    on: { grow: { actions: assign({ texts: ({ event }) => textsOf(event.round) }) } },
  });
  const watched = watch(clock, { most: 1_000_000 });
  const { feed } = watched;
  const [loud, quiet] = [run(large, watched, clock), run(lamp, watched, clock)];
  for (let round = 0; round < 300; round += 1) {
    clock.advance(50);
    loud.send({ type: 'grow', round });
    quiet.send({ type: 'nothing' });
  }
  assert.equal(feed.goesOnFrom(feed.state.seq), true);
  const canResume = Array.from({ length: 100 }, (_, index) => feed.goesOnFrom(feed.oldestSeq() + index));
  assert.ok(canResume[0] === true && canResume.includes(false), 'old segments are compacted');
  const texts = [...(feed.textsAfter(feed.oldestSeq()) ?? [])];
  const kept = texts.map((text) => JSON.parse(text) as FeedEvent);
  assert.ok(texts.reduce((sum, text) => sum + text.length, 0) < 1_100_000);
  const isQuiet = (event: FeedEvent): boolean => 'sessionId' in event && event.sessionId === quiet.sessionId;
  assert.equal(kept.filter(isQuiet).length, watched.events.filter(isQuiet).length);
  const state = stateOf(feed.frameAt(feed.oldestSeq()) ?? assert.fail());
  for (const event of kept) applyEvent(state, event);
  const snapshotsOf = (frame: KeyFrame): unknown => frame.actors.map(({ snapshot }) => snapshot);
  assert.deepEqual(snapshotsOf(frameOf(state)), snapshotsOf(frameOf(feed.state)));
});

test('cluster facts are computed once per batch of events', () => {
  const clock = manualClock();
  const feed = makeFeed(clock);
  let calls = 0;
  let count = 0;
  const facts = (events: readonly unknown[]): ClusterFacts => {
    calls += 1;
    count += events.length;
    return { name: 'c', waitingFor: [`${count} events`] } as unknown as ClusterFacts;
  };
  const troubles: unknown[] = [];
  const onTrouble = (error: unknown): void => void troubles.push(error);
  const teller = createFactsTeller({ feed, clock, redactor: createRedactor(), facts, everyMs: 20, onTrouble });
  const source = createXStateSource({
    feed,
    clock,
    redactor: createRedactor(),
    program: { id: 'main', kind: 'native', label: 'test' },
    facts: teller,
    onTrouble,
  });
  const actor = createActor(lamp, { id: 'root', inspect: source.inspect, clock: { setTimeout: () => 0, clearTimeout: () => {} } });
  actor.start();
  for (let n = 0; n < 5; n += 1) actor.send({ type: 'press', by: 'me' });
  assert.deepEqual([calls, feed.state.facts], [0, null]);
  clock.advance(20);
  assert.deepEqual([calls, clusterIn(feed.state)?.waitingFor], [1, ['6 events']]);
  clock.advance(1_000);
  assert.equal(calls, 1);
  actor.send({ type: 'press', by: 'me' });
  clock.advance(20);
  assert.deepEqual(feed.state.facts, { name: 'c', waitingFor: ['7 events'] });
  assert.deepEqual(troubles, []);
});

test('pending facts are reported before a decision, without waiting for the batch interval', () => {
  const clock = manualClock();
  const feed = makeFeed(clock);
  const events: FeedEvent[] = [];
  feed.read(
    (event) => events.push(event),
    () => {},
  );
  const troubles: unknown[] = [];
  let lost = 0;
  const source = createXStateSource({
    feed,
    clock,
    redactor: createRedactor(),
    program: { id: 'main', kind: 'native', label: 'test' },
    onTrouble: (error) => troubles.push(error),
    facts: createFactsTeller({
      feed,
      clock,
      redactor: createRedactor(),
      everyMs: 20,
      facts: () => ({ name: 'c', waitingFor: [`${lost} lost`] }) as unknown as ClusterFacts,
    }),
  });
  const machine = setup({
    types: { events: {} as { type: 'lose' | 'tell' }, emitted: {} as { type: 'decision'; sentence: string } },
  }).createMachine({
    on: { lose: { actions: () => void (lost += 1) }, tell: { actions: emit({ type: 'decision', sentence: 'one is lost' }) } },
  });
  const actor = createActor(machine, { id: 'root', inspect: source.inspect, clock: { setTimeout: () => 0, clearTimeout: () => {} } });
  actor.start();
  actor.send({ type: 'lose' });
  actor.send({ type: 'tell' });
  const types = events.map(({ type }) => type);
  assert.deepEqual(troubles, []);
  assert.ok(
    types.indexOf('@inspector.facts') >= 0 && types.indexOf('@inspector.facts') < types.indexOf('@inspector.decision'),
    types.join(),
  );
  assert.deepEqual(clusterIn(feed.state)?.waitingFor, ['1 lost']);
});
