// @tags ci
/** The model checker against two references on generated machines: `xstate/graph`, and a search that tries every millisecond. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { assign, createMachine, raise, type AnyMachineSnapshot, type AnyStateMachine } from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import { checkModel, Run, type Move } from '#model-tests';
import { isFullRun } from '../../support/extent.ts';

const parameters = { seed: 33, numRuns: isFullRun ? 1_000 : 40 };
const events = ['A', 'B', 'C'].map((type) => ({ type }));

interface Context {
  readonly x: number;
  readonly y: number;
}

const guards = [
  undefined,
  undefined,
  ({ context }: { context: Context }) => context.x === 2,
  ({ context }: { context: Context }) => context.y > 0,
];
const actions = [
  [],
  [assign(({ context }) => ({ x: (context['x'] + 1) % 3 }))],
  [assign(({ context }) => ({ y: context['x'] }))],
  [raise({ type: 'RAISED' })],
];

/** A region has the states `a`, `b` and `b`'s children. */
function region(id: string, isTimed: boolean): fc.Arbitrary<object> {
  const target = fc.constantFrom(undefined, ...['a', 'b', 'b.c', 'b.d', 'b.last'].map((state) => `#${id}.${state}`));
  const transition = (most: number) =>
    fc.record({
      target,
      reenter: fc.boolean(),
      guard: fc.constantFrom(...guards.slice(0, isTimed ? 1 : 4)),
      actions: fc.constantFrom(...actions.slice(0, isTimed ? 1 : most)),
    });
  const state = fc.record({
    on: fc.record({ A: transition(4), B: transition(4), C: transition(4), RAISED: transition(3) }, { requiredKeys: [] }),
    after: fc.dictionary(fc.constantFrom('1', '2', '3', '5'), transition(1), { maxKeys: isTimed ? 1 : 0 }),
  });
  return fc.tuple(state, state, state, state, fc.boolean()).map(([a, b, c, d, hasAlways]) => {
    const always = hasAlways ? [{ guard: guards[2], target: `#${id}.a` }] : [];
    return { id, initial: 'a', states: { a, b: { ...b, initial: 'c', states: { c, d: { ...d, always }, last: { type: 'history' } } } } };
  });
}

const machines = (isTimed: boolean): fc.Arbitrary<object> =>
  fc.tuple(region('p', isTimed), region('q', isTimed)).map(([p, q]) => ({ context: { x: 0, y: 0 }, type: 'parallel', states: { p, q } }));

const keyOf = ({ value, context, historyValue }: AnyMachineSnapshot): string =>
  JSON.stringify([value, context, ['p.b.last', 'q.b.last'].map((id) => historyKey(historyValue, id))]);
const historyKey = (history: AnyMachineSnapshot['historyValue'], id: string): unknown =>
  Object.entries(history)
    .find(([key]) => key.endsWith(id))?.[1]
    .map((node) => node.key);

/** The states that the checker passes to an invariant. */
function reached(machine: AnyStateMachine): ReadonlySet<string> {
  const keys = new Set<string>();
  const limits = { maxStates: 1_000, walks: { count: 0, length: 0 } };
  const { skipped } = checkModel(machine, { ...limits, events: () => events, invariants: { seen: ({ to }) => void keys.add(keyOf(to)) } });
  // Discard machines whose search is incomplete, such as those that accumulate timers without bound.
  fc.pre(skipped.length === 0);
  return keys;
}

test('it reaches the same states as xstate/graph, and its counterexamples are as short', async () => {
  let total = 0;
  await fc.assert(
    fc.property(machines(false), (config) => {
      const machine: AnyStateMachine = createMachine(config as never);
      const paths = getShortestPaths(machine, { events, serializeState: keyOf });
      assert.deepEqual(reached(machine), new Set(paths.map(({ state }) => keyOf(state))));
      const farthest = paths.at(-1) ?? assert.fail();
      const report = checkModel(machine, { events: () => events, invariants: { far: ({ to }) => keyOf(to) !== keyOf(farthest.state) } });
      assert.equal(report.states, paths.length);
      assert.equal(report.counterexamples.find(({ invariant }) => invariant === 'far')?.moves.length, farthest.weight);
      total += paths.length;
    }),
    parameters,
  );
  assert.ok(total > 5 * parameters.numRuns, `the machines had only ${total} states`);
});

/** Tries every event at every millisecond up to the next timer. */
function reachedByTicks(machine: AnyStateMachine): ReadonlySet<string> {
  const run = new Run(machine);
  const keys = new Set<string>();
  const queue = new Map([['start', run.checkpoint]]);
  for (const from of queue.values()) {
    keys.add(keyOf(from.step.to));
    const next = from.timers.toSorted((a, b) => a.dueMs - b.dueMs)[0];
    const moves: Move[] = events.map((event) => ({ kind: 'event', event }));
    if (next !== undefined) moves.push({ kind: 'wait', eventType: next.event.type });
    if (next !== undefined && next.dueMs > from.nowMs) moves.push({ kind: 'event', event: { type: 'TICK' }, afterMs: 1 });
    for (const move of moves) {
      run.restore(from);
      run.make(move);
      const { step, timers, nowMs } = run.checkpoint;
      const key = keyOf(step.to) + timers.map(({ event, dueMs }) => event.type + (dueMs - nowMs)).join();
      if (!queue.has(key)) queue.set(key, run.checkpoint);
    }
  }
  return keys;
}

test('with timers it reaches the same states as a search that tries every millisecond', async () => {
  await fc.assert(
    fc.property(machines(true), (config) => {
      const machine: AnyStateMachine = createMachine(config as never);
      assert.deepEqual(reached(machine), reachedByTicks(machine));
    }),
    parameters,
  );
});
