/** The native client, and how the feed reads its messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, createMachine, sendTo } from 'xstate';
import { createClient, type Line } from '#inspector/client/client.ts';
import type { Clock } from '#inspector/clock.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import { watchNative } from '#inspector/native.ts';
import { createRedactor } from '#inspector/plain.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

interface Message {
  readonly type: string;
  readonly lines: readonly unknown[];
}

const lamp = createMachine({
  id: 'lamp',
  initial: 'off',
  states: { off: { on: { press: 'on' } }, on: { after: { 1000: 'off' } } },
});
const house = createMachine({
  id: 'house',
  invoke: { id: 'lamp', src: lamp },
  on: { evening: { actions: sendTo('lamp', { type: 'press' }) } },
});

function clockOf(virtual: VirtualClock): Clock {
  return {
    now: () => virtual.now(),
    after: (delayMs, run) => {
      const timer = virtual.setTimeout(run, delayMs);
      return () => virtual.clearTimeout(timer);
    },
  };
}

function advance(virtual: VirtualClock, ms: number): void {
  const end = virtual.now() + ms;
  while (virtual.step(end));
}

const newFeed = (clock: Clock): Feed => createFeed({ clock, run: 'r', title: 't', source: 'programs' });

/** A client and a feed, joined by a fake connection that the test controls through `wire`. */
function connected(): {
  readonly virtual: VirtualClock;
  readonly client: ReturnType<typeof createClient>;
  readonly feed: Feed;
  readonly wire: { opened: () => void; ended: () => void; waiting: number; dials: number };
} {
  const virtual = new VirtualClock();
  const clock = clockOf(virtual);
  const feed = newFeed(clock);
  const wire = { opened: () => undefined as void, ended: () => undefined as void, waiting: 0, dials: 0 };
  const client = createClient({ title: 'house.js' }, clock, (opened, ended): Line => {
    wire.dials += 1;
    const reader = watchNative(feed, createRedactor(), { id: `p${wire.dials}`, kind: 'native', label: 'house.js' });
    Object.assign(wire, { opened, ended });
    return {
      send: (text) => reader.read((JSON.parse(text) as Message).lines),
      waiting: () => wire.waiting,
      close: () => wire.ended(),
    };
  });
  return { virtual, client, feed, wire };
}

const valueOf = (feed: Feed, sessionId: string): unknown => feed.state.actors.get(sessionId)?.snapshot.value;

test('the feed has the actors, causes, transitions and timers from before and after the client connects', () => {
  const { virtual, client, feed, wire } = connected();
  const actor = createActor(house, { inspect: client.inspect, clock: virtual });
  actor.start();
  actor.send({ type: 'evening' });
  assert.equal(feed.state.actors.size, 0);
  wire.opened();
  advance(virtual, 100);
  const [root, child] = [...feed.state.actors.values()];
  assert.ok(root !== undefined && child !== undefined);
  assert.deepEqual([child.parentId, child.name], [root.sessionId, 'lamp']);
  assert.deepEqual(root.snapshot.children, { lamp: child.sessionId });
  assert.equal(child.snapshot.value, 'on');
  assert.equal(Object.values(child.timers)[0]?.delayMs, 1_000);
  assert.notEqual(feed.definition(child.definitionId ?? ''), undefined);
  const events = [...(feed.textsAfter(0) ?? [])].map(
    (text) => JSON.parse(text) as { seq: number; event?: { type: string }; causeSeq?: number },
  );
  const evening = events.find(({ event }) => event?.type === 'evening');
  assert.equal(events.find(({ event }) => event?.type === 'press')?.causeSeq, evening?.seq);
  advance(virtual, 2_000);
  assert.equal(valueOf(feed, child.sessionId), 'off');
  assert.equal(client.isBusy(), false);
});

test('nothing is lost if the first connection is refused, and an invalid URL does not throw', () => {
  const { virtual, client, feed, wire } = connected();
  const actor = createActor(lamp, { inspect: client.inspect, clock: virtual });
  actor.start();
  wire.ended();
  advance(virtual, 600);
  wire.opened();
  advance(virtual, 100);
  assert.deepEqual([feed.state.actors.size, valueOf(feed, 'p2/x:0') ?? [...feed.state.actors.values()][0]?.snapshot.value], [1, 'off']);
  const misconfigured = createClient({}, clockOf(virtual), () => {
    throw new Error('Invalid URL');
  });
  createActor(lamp, { inspect: misconfigured.inspect, clock: virtual }).start();
  advance(virtual, 5_000);
});

test('events are buffered while a connection takes seconds to open', () => {
  const { virtual, client, feed, wire } = connected();
  const actor = createActor(lamp, { inspect: client.inspect, clock: virtual });
  actor.start();
  actor.send({ type: 'press' });
  advance(virtual, 4_000);
  assert.equal(client.isBusy(), true, 'a program that exits now waits for the connection');
  wire.opened();
  advance(virtual, 100);
  const events = [...(feed.textsAfter(0) ?? [])].map((text) => JSON.parse(text) as { event?: { type: string } });
  assert.ok(events.some(({ event }) => event?.type === 'press'));
});

test('the client reconnects with the current state if the connection breaks or the server stops reading', () => {
  const { virtual, client, feed, wire } = connected();
  const actor = createActor(lamp, { inspect: client.inspect, clock: virtual });
  actor.start();
  wire.opened();
  advance(virtual, 100);
  wire.ended();
  actor.send({ type: 'press' });
  advance(virtual, 600);
  assert.equal(wire.dials, 2);
  wire.opened();
  advance(virtual, 100);
  const again = [...feed.state.actors.values()].find(({ programId }) => programId === 'p2');
  assert.equal(again?.snapshot.value, 'on');
  assert.equal(Object.keys(again?.timers ?? {}).length, 1);
  actor.send({ type: 'press' });
  advance(virtual, 100);
  const last = JSON.parse([...(feed.textsAfter(feed.state.seq - 2) ?? [])][0] ?? '') as { event?: { type: string }; causeSeq?: number };
  assert.deepEqual([last.event?.type, last.causeSeq], ['press', undefined], 'an external event has no cause');
  wire.waiting = 100 * 1024 * 1024;
  advance(virtual, 2_000);
  assert.equal(wire.dials, 3);
});

test('malformed lines are ignored and do not corrupt the feed', () => {
  const feed = newFeed(clockOf(new VirtualClock()));
  const { read } = watchNative(feed, createRedactor(), { id: 'p1', kind: 'native', label: 'x' });
  const actor = { type: '@xstate.actor', sessionId: 'a', rootId: 'a', name: 'a', kind: 'machine', definitionId: 'd' };
  const snapshot = (changes: unknown): object => ({ type: '@xstate.snapshot', sessionId: 'a', rootId: 'a', eventType: 'e', changes });
  read([
    null,
    7,
    [],
    {},
    { type: 'constructor' },
    { type: '@inspector.facts', changes: [] },
    { type: 'definition' },
    { type: 'definition', definition: { id: 'd', machineId: 'm', root: { id: 'm', key: 'm', type: 'compound', states: 'none' } } },
    actor,
    { ...actor, sessionId: 'b', name: { toString: 'no function' } },
    { type: '@xstate.event', sessionId: 'a', event: 'press' },
    snapshot('none'),
    snapshot([[['context', { a: 1 }], 2], [[]], [[], 3], [Array.from({ length: 1_000 }, () => 'deep'), 1], ['context'], null]),
    snapshot([
      [['value'], 'on'],
      [['context', 'password'], 'hunter2hunter2'],
    ]),
    { type: 'frame', actors: [{ sessionId: 'c' }, null] },
  ]);
  assert.equal(feed.definition('d'), undefined);
  assert.equal(valueOf(feed, 'p1/a'), 'on');
  assert.doesNotThrow(() => JSON.stringify(feed.frameAt(feed.state.seq)));
});
