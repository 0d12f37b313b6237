import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ringSize, type ActorState, type FeedEvent, type KeyFrame } from '#inspector/feed-format.ts';
import { applyEvent, emptyState, frameOf } from '#inspector/feed-state.ts';
import { History } from '#inspector/web/model/history.ts';
import { changedBy } from '#inspector/web/model/outcome.ts';
import { Ring } from '#inspector/web/model/ring.ts';
import { Store } from '#inspector/web/model/store.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { law } from '../../../support/laws.ts';

const emptyFrame: KeyFrame = { type: 'frame', seq: 0, atMs: 0, programs: [], actors: [], facts: null, decisions: [] };

/** The event for a new machine actor. In these fixtures, an event's time in milliseconds equals its sequence number. */
function actorEvent(seq: number, sessionId: string, parentId?: string): FeedEvent {
  return {
    type: '@xstate.actor',
    seq,
    atMs: seq,
    sessionId,
    rootId: 'root',
    ...(parentId !== undefined && { parentId }),
    programId: 'p',
    name: sessionId,
    kind: 'machine',
  };
}
function snapshotEvent(seq: number, sessionId: string, value: string, status: 'active' | 'done' = 'active'): FeedEvent {
  return {
    type: '@xstate.snapshot',
    seq,
    atMs: seq,
    sessionId,
    rootId: 'root',
    eventType: 'go',
    changes: [[['value'], value], ...(status === 'active' ? [] : [[['status'], status] as const])],
    taken: [],
  };
}

law(
  'a history returns the value at a position, also after older entries are pruned',
  fc.property(fc.array(fc.nat(50), { minLength: 1 }), fc.nat(60), (steps, forget) => {
    const history = new History<number>();
    let position = 0;
    const added = steps.map((step, value) => {
      position += step + 1;
      history.add(position, value);
      return [position, value] as const;
    });
    history.forgetBefore(forget);
    for (let at = forget; at <= position + 1; at += 1) {
      assert.equal(history.at(at), added.findLast(([place]) => place <= at)?.[1]);
    }
  }),
);

law(
  'a ring buffer retains the newest entries at their original positions',
  fc.property(fc.integer({ min: 1, max: 20 }), fc.nat(80), (capacity, count) => {
    const ring = new Ring<number>(capacity);
    for (let n = 0; n < count; n += 1) ring.push(n);
    assert.equal(ring.size, Math.min(capacity, count));
    for (let n = 0; n <= count; n += 1) assert.equal(ring.at(n), n >= count - capacity && n < count ? n : undefined);
    for (let n = ring.first; n < ring.end; n += 1)
      assert.equal(
        ring.search((entry) => entry < n),
        n,
      );
  }),
);

const change = fc.record({
  actor: fc.nat(3),
  kind: fc.constantFrom('moves', 'moves', 'moves', 'ends', 'begins'),
  value: fc.constantFrom('a', 'b', 'c'),
});
law(
  "the store and the feed agree on each actor's state at every position",
  fc.property(fc.array(change, { maxLength: 60 }), (changes) => {
    const store = new Store();
    store.frame(emptyFrame, 0);
    const state = emptyState();
    const then: ReadonlyMap<string, ActorState>[] = [];
    let seq = 0;
    for (const { actor, kind, value } of changes) {
      const id = `actor-${actor}`;
      const known = state.actors.get(id);
      if (kind === 'begins' ? known !== undefined : known?.snapshot.status !== 'active') continue;
      seq += 1;
      const event = kind === 'begins' ? actorEvent(seq, id) : snapshotEvent(seq, id, value, kind === 'ends' ? 'done' : 'active');
      store.add(event);
      applyEvent(state, event);
      then.push(new Map(state.actors));
    }
    then.forEach((actors, index) => {
      const position = store.positionOf(index + 1);
      for (const [id, actor] of actors) assert.deepEqual(store.stateAt(id, position), actor);
      for (const track of store.tracks.values())
        assert.equal(store.isAlive(track, position), actors.get(track.id)?.snapshot.status === 'active');
    });
  }),
);

test('actors that stopped before the oldest retained event are pruned, so memory is bounded', () => {
  const store = new Store();
  store.frame(emptyFrame, 0);
  let seq = 0;
  const next = (make: (seq: number) => FeedEvent): void => store.add(make(++seq));
  next((n) => actorEvent(n, 'root'));
  for (let k = 0; k < 15_000; k += 1) {
    // Each child lives for three events, as an effect does.
    next((n) => actorEvent(n, `child-${k}`, 'root'));
    next((n) => snapshotEvent(n, `child-${k}`, 'a'));
    next((n) => snapshotEvent(n, `child-${k}`, 'b', 'done'));
  }
  assert.equal(store.entries.size, ringSize);
  assert.ok(store.tracks.size < ringSize / 2, `${store.tracks.size} actors`);
  assert.ok((store.tracks.get('root')?.children.length ?? 0) < ringSize / 2);
  const oldest = store.entries.at(store.entries.first);
  assert.ok(oldest !== undefined);
  assert.equal(store.stateAt('root', store.entries.first)?.name, 'root', 'a long-lived actor still has a state at the oldest position');
});

test('a frame after a gap is marked as a failure, adds the new actors and stops the missing ones', () => {
  const store = new Store();
  store.frame(emptyFrame, 0);
  store.add(actorEvent(1, 'a'));
  store.add(actorEvent(2, 'b'));
  const state = emptyState();
  for (const event of [actorEvent(1, 'a'), snapshotEvent(7, 'a', 'x'), actorEvent(8, 'c')]) applyEvent(state, event);
  store.frame({ ...frameOf(state), seq: 10, atMs: 10 }, 8);
  assert.equal(store.isFailure(store.entries.at(store.last) ?? assert.fail()), true);
  assert.equal(store.stateAt('a', store.last)?.snapshot.value, 'x');
  assert.equal(store.isAlive(store.tracks.get('b') ?? assert.fail(), store.last), false);
  assert.equal(store.isAlive(store.tracks.get('c') ?? assert.fail(), store.last), true);
  assert.equal(store.stateAt('c', store.last - 1), undefined);
  store.add(snapshotEvent(9, 'a', 'late'));
  assert.equal(store.stateAt('a', store.last)?.snapshot.value, 'x', 'an event older than the frame is ignored');
});

test("a state's entry time is unaffected by transitions in another region", () => {
  const store = new Store();
  store.frame(emptyFrame, 0);
  store.add(actorEvent(1, 'a'));
  const value = (seq: number, left: string, right: string): void =>
    store.add({
      type: '@xstate.snapshot',
      seq,
      atMs: seq * 10,
      sessionId: 'a',
      rootId: 'a',
      eventType: 'go',
      changes: [[['value'], { left, right }]],
      taken: [],
    });
  value(2, 'on', 'idle');
  value(3, 'on', 'busy');
  value(4, 'on', 'idle');
  const isOn = (state: unknown): boolean => (state as { left?: string } | undefined)?.left === 'on';
  assert.equal(store.sinceMs('a', isOn, store.last), 20);
});

test('lastMoved skips events that are ignored or only run actions, and returns the last one that changed the state', () => {
  const store = new Store();
  store.frame(emptyFrame, 0);
  store.add(actorEvent(1, 'a'));
  const addSnapshot = (seq: number, eventType: string, targets: readonly string[] | null): void =>
    store.add({
      type: '@xstate.snapshot',
      seq,
      atMs: seq,
      sessionId: 'a',
      rootId: 'root',
      eventType,
      changes: targets === null ? [] : targets.length > 0 ? [[['value'], 'b']] : [[['context'], seq]],
      taken: targets === null ? [] : [{ source: 'm', event: eventType, index: 0, targets }],
    });
  assert.equal(store.lastMoved('a', store.last), null);
  addSnapshot(2, 'go', ['m.b']);
  for (let seq = 3; seq < 10; seq += 1) addSnapshot(seq, 'go.again', null);
  for (let seq = 10; seq < 1_000; seq += 1) addSnapshot(seq, 'kernels.listed', []);
  addSnapshot(1_000, 'go.reenter', ['m.b']);
  assert.equal(store.lastMoved('a', store.last)?.eventType, 'go');
  assert.equal(store.lastMoved('a', store.positionOf(1)), null);
});

test('changedBy returns the before and after of a message, a snapshot, a finished effect and a facts update', () => {
  const store = new Store(new Map(), 10);
  store.frame(emptyFrame, 0);
  store.add(actorEvent(1, 'a'));
  store.add(snapshotEvent(2, 'a', 'idle'));
  store.add({ type: '@xstate.event', seq: 3, atMs: 3, sessionId: 'a', rootId: 'root', event: { type: 'go' } });
  store.add({ ...snapshotEvent(4, 'a', 'busy'), causeSeq: 3 } as FeedEvent);
  store.add({ ...actorEvent(5, 'task', 'a'), kind: 'effect' } as FeedEvent);
  store.add(snapshotEvent(6, 'task', 'over', 'done'));
  store.add({ type: '@inspector.facts', seq: 7, atMs: 7, changes: [[['size'], 3]] });
  store.add({ type: '@inspector.facts', seq: 8, atMs: 8, changes: [[['size'], 5]] });
  const changed = (seq: number): unknown => changedBy(store, store.positionOf(seq));
  const busy = { before: { status: 'active', value: 'idle' }, after: { status: 'active', value: 'busy' } };
  assert.deepEqual(changed(3), busy);
  assert.deepEqual(changed(4), busy);
  assert.deepEqual(changed(6), { before: { status: 'active' }, after: { status: 'done', value: 'over' } });
  assert.deepEqual(changed(8), { before: { size: 3 }, after: { size: 5 } });
  assert.equal(changed(5), null);
  store.add(actorEvent(9, 'b'));
  for (let seq = 10; seq <= 13; seq += 1) store.add(snapshotEvent(seq, 'b', String(seq)));
  assert.equal(store.entries.at(store.entries.first)?.seq, 4);
  assert.equal(changed(4), null, 'the previous state is no longer retained');
});

test('an event is found by its sequence number only while it is retained', () => {
  const store = new Store(new Map(), 10);
  store.frame(emptyFrame, 0);
  store.add(actorEvent(1, 'a'));
  for (let seq = 2; seq <= 20; seq += 1) store.add(snapshotEvent(seq, 'a', String(seq)));
  assert.equal(store.eventOf(15)?.seq, 15);
  assert.equal(store.eventOf(3), undefined);
  assert.equal(store.eventOf(99), undefined);
  assert.equal(store.eventOf(undefined), undefined);
});

test('a store with a larger capacity retains all of a long recording', () => {
  const store = new Store(new Map(), 25_000);
  store.frame(emptyFrame, 0);
  for (let seq = 1; seq < 25_000; seq += 1) store.add({ type: '@inspector.decision', seq, atMs: seq, sentence: 'it goes on' });
  assert.equal(store.entries.at(store.entries.first + 1)?.seq, 1);
  assert.equal(store.positionOf(1), 1);
  store.add({ type: '@inspector.decision', seq: 25_000, atMs: 25_000, sentence: 'and on' });
  assert.equal(store.entries.size, 25_000);
});

test('the event log retains the latest decisions after they have left the ring buffer', () => {
  const store = new Store(new Map(), 100);
  store.frame(emptyFrame, 0);
  const sentences = (): string[] => storyOf(store).map(({ line }) => ('sentence' in line ? line.sentence : ''));
  for (let seq = 1; seq <= 1_000; seq += 1) {
    store.add(
      seq % 10 === 1 && seq < 800
        ? { type: '@inspector.decision', seq, atMs: seq, sentence: `decision ${seq}` }
        : snapshotEvent(seq, 'a', String(seq)),
    );
    if (seq % 7 === 0) sentences();
  }
  const logged = sentences();
  assert.equal(logged.length, 50);
  assert.equal(logged.at(-1), 'decision 791');
  assert.ok(storyOf(store).every(({ position }) => position === -1));
});
