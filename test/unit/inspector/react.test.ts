/** Actors under React's StrictMode, which creates each one twice, and stops and restarts the one that it starts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, createMachine, fromCallback, type AnyActorRef } from 'xstate';
import { frameOf } from '#inspector/feed-state.ts';
import { rootLanes } from '#inspector/web/model/lanes.ts';
import { Store } from '#inspector/web/model/store.ts';
import { manualClock, watch, type Watch } from './parts.ts';

const field = createMachine({
  id: 'field',
  invoke: { id: 'listener', src: fromCallback(() => undefined) },
  initial: 'one',
  states: { one: { on: { next: 'two' } }, two: {} },
});

interface ActorInternals {
  _processingStatus: number;
  _snapshot: unknown;
}

/** Imitates `useActor` of @xstate/react 5 when StrictMode runs its effects twice. */
function restart(root: AnyActorRef): void {
  const all = [root, ...Object.values(root.getSnapshot().children as Record<string, AnyActorRef>)];
  const snapshots = all.map((actor) => actor.getSnapshot() as unknown);
  root.stop();
  for (const [index, actor] of all.entries())
    Object.assign(actor as unknown as ActorInternals, { _processingStatus: 0, _snapshot: snapshots[index] });
  root.start();
}

function storeOf({ feed }: Watch): Store {
  const store = new Store();
  store.frame(frameOf(feed.state), 0);
  feed.read(
    (event) => store.add(event),
    (definition) => store.definitions.set(definition.id, definition),
  );
  return store;
}

test('restarted actors are still shown with their current state and children', () => {
  const watched = watch(manualClock());
  const store = storeOf(watched);
  const actors = Array.from({ length: 60 }, () => createActor(field, { inspect: watched.source.inspect }).start());
  for (const actor of actors) restart(actor);
  for (const actor of actors) actor.send({ type: 'next' });
  for (const { sessionId } of actors) {
    assert.equal(watched.feed.state.actors.get(sessionId)?.snapshot.value, 'two');
    assert.equal(store.stateAt(sessionId, store.last)?.snapshot.value, 'two');
    assert.equal(store.childrenAt(sessionId, store.last).length, 1);
  }
  assert.deepEqual(watched.troubles, []);
});

test('an actor that never started has no lane, and a lane ends when its program disconnects', () => {
  const clock = manualClock();
  const watched = watch(clock);
  const store = storeOf(watched);
  createActor(field, { inspect: watched.source.inspect });
  createActor(field, { inspect: watched.source.inspect }).start();
  clock.advance(1_000);
  const endOf = (): number | null | undefined => rootLanes(store)[0]?.spans.at(-1)?.endMs;
  assert.deepEqual([rootLanes(store).map(({ spans }) => spans.at(-1)?.word), endOf()], [['One'], null]);
  watched.feed.append({ type: '@inspector.left', programId: 'main' });
  assert.equal(endOf(), clock.now());
});

test('an actor whose initial context throws is shown with its error, even after another actor starts', () => {
  const watched = watch(manualClock());
  const broken = createMachine({
    context: () => {
      throw new Error('no context');
    },
  });
  const actor = createActor(broken, { inspect: watched.source.inspect });
  actor.subscribe({ error: () => undefined });
  actor.start();
  createActor(field, { inspect: watched.source.inspect }).start();
  const { status, error } = watched.feed.state.actors.get(actor.sessionId)?.snapshot ?? {};
  assert.equal(status, 'error');
  assert.match(JSON.stringify(error), /no context/);
});
