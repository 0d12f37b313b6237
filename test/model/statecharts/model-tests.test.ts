// @tags ci
/** The model checker finds bugs: each test gives it a small, realistic statechart with one injected bug. */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { assign, createMachine, emit, enqueueActions, fromCallback, fromPromise, setup, spawnChild } from 'xstate';
import { describeStructure, type ModelOptions } from '#model-tests';
import { builtIn as life, model, outcomes } from './model-tests-outcomes.ts';

mock.method(console, 'warn', () => undefined);

const never = (): never => assert.fail('an actor or an action of the program was run');
const load = fromPromise(async (): Promise<{ items: readonly string[] }> => never());

test('a promise without onError, without a name or an id, is found with the shortest path to it', () => {
  const machine = createMachine({
    id: 'page',
    initial: 'closed',
    states: {
      closed: { on: { OPEN: 'loading' } },
      loading: { invoke: { src: load, onDone: 'shown' } },
      shown: { on: { CLOSE: 'closed' } },
    },
  });
  assert.deepEqual(model(machine), {
    [`page: ${life}`]:
      'the actor rejected in page.loading, which has no onError\n  after\n    OPEN\n    page.loading fails\n  state: "loading"\n  context: {}',
    'page: every transition is taken': 'ok',
  });
});

test('a dead end is found, unless the state is final or listed in `rests`', () => {
  const machine = setup({}).createMachine({
    id: 'wizard',
    initial: 'asking',
    states: { asking: { on: { ANSWER: 'thanks', LEAVE: 'left' } }, thanks: {}, left: { type: 'final' } },
  });
  assert.equal(model(machine)[`wizard: ${life}`], 'dead end in state "thanks"\n  after\n    ANSWER\n  state: "thanks"\n  context: {}');
  assert.equal(model(machine, { rests: ['asking', 'thanks'] })[`wizard: ${life}`], 'ok');
});

test('a transition that a guard makes impossible is named, but called never taken only after a complete search', () => {
  const machine = setup({
    types: { context: {} as { tries: number; clicks: number } },
    actors: { load },
    guards: { mayTry: ({ context }) => context.tries < 3, isSpent: ({ context }) => context.tries > 9 },
  }).createMachine({
    id: 'retry',
    context: { tries: 0, clicks: 0 },
    initial: 'loading',
    on: { CLICK: { actions: assign({ clicks: ({ context }) => context.clicks + 1 }) } },
    states: {
      loading: {
        entry: assign({ tries: ({ context }) => context.tries + 1 }),
        invoke: {
          src: 'load',
          onDone: 'done',
          onError: [{ guard: 'mayTry', target: 'waiting' }, { guard: 'isSpent', target: 'spent' }, { target: 'failed' }],
        },
      },
      waiting: { after: { 1000: 'loading' } },
      done: { type: 'final' },
      failed: { type: 'final' },
      spent: { type: 'final' },
    },
  });
  const cut = model(machine, { maxStates: 50 });
  assert.equal(cut[`retry: ${life}`], 'ok');
  assert.match(
    cut['retry: every transition is taken'] ?? '',
    /^not reached, but possibly reachable.*50 states.*:\n {4}retry.loading when load fails \(2\)$/,
  );
  assert.match(
    model(machine, { events: () => [] })['retry: every transition is taken'] ?? '',
    /^never taken in all 9 states.*`impossible`:\n {4}retry on CLICK\n {4}retry.loading when load fails \(2\)$/,
  );
  const impossible = { 'retry.loading when load fails (2)': 'three tries are all', 'retry on CLICK': 'it is taken' };
  assert.match(
    model(machine, { impossible, maxStates: 50 })['retry: every transition is taken'] ?? '',
    /that are taken[^]*\n {4}retry on CLICK$/,
  );
});

test('an actor result of an unexpected shape is found, and the test can supply results and errors', () => {
  const machine = setup({
    types: { context: {} as { count: number } },
    actors: { load },
    guards: { isForbidden: ({ event }) => (event as unknown as { error: { status?: number } }).error.status === 403 },
  }).createMachine({
    id: 'list',
    context: { count: 0 },
    initial: 'loading',
    states: {
      loading: {
        invoke: {
          src: 'load',
          onDone: { target: 'shown', actions: assign({ count: ({ event }) => event.output.items.length }) },
          onError: [
            { guard: 'isForbidden', target: 'forbidden' },
            { target: 'loading', reenter: true },
          ],
        },
      },
      shown: { type: 'final' },
      forbidden: { type: 'final' },
    },
  });
  assert.match(
    model(machine)[`list: ${life}`] ?? '',
    /reading 'items'\)\n {2}after\n {4}load answers\n[^]*thrown at .*model-tests\.test\.ts:\d+.*\n.*\(`answers`\): load\)/,
  );
  const told = { answers: { load: [{ items: [] }] }, failures: { load: [{ status: 403 }, new Error('500')] } };
  assert.deepEqual(new Set(Object.values(model(machine, told))), new Set(['ok']));
});

test('a violation that depends on earlier steps is found, with the shortest path', () => {
  const machine = setup({ actors: { charge: load } }).createMachine({
    id: 'checkout',
    initial: 'cart',
    states: {
      cart: { on: { PAY: 'paying', LOOK: {}, LEAVE: 'left' } },
      paying: { invoke: { src: 'charge', onDone: 'paid', onError: 'cart' }, after: { 5000: 'cart' } },
      left: { on: { BACK: 'cart' } },
      paid: { type: 'final' },
    },
  });
  const laws: ModelOptions<typeof machine>['laws'] = {
    'no customer pays twice': () => (_, run) =>
      assert.ok(run.effects.filter(({ state }) => state !== 'failed').length <= 1, 'two charges may have gone through'),
  };
  assert.match(
    model(machine, { laws })['checkout: no customer pays twice'] ?? '',
    /^two charges may have gone through\n {2}after\n {4}PAY\n {4}5000 ms in checkout.paying\n {4}PAY\n {2}state: "paying"\n/,
  );
});

test("the machine's actions are recorded but not run, even if enqueued, and sent events are recorded", () => {
  const machine = setup({
    types: { emitted: {} as { type: 'sent' } },
    actors: { socket: fromCallback(never) },
    actions: { track: (_given, _params: { what: string }) => never() },
  }).createMachine({
    id: 'chat',
    entry: [spawnChild('socket', { id: 'line' }), { type: 'track', params: { what: 'start' } }, never],
    on: {
      SEND: {
        actions: enqueueActions(
          ({ enqueue }) => (enqueue(never), enqueue.sendTo('line', { type: 'text' }), enqueue(emit({ type: 'sent' }))),
        ),
      },
    },
  });
  const seen = new Map<string, unknown>();
  const laws: ModelOptions<typeof machine>['laws'] = {
    'is seen': () => (step) => {
      seen.set(step.move === null ? 'start' : 'SEND', [
        step.did.map(({ type }) => type),
        step.started.length,
        step.toldChildren,
        step.told,
      ]);
    },
  };
  assert.equal(model(machine, { laws, answers: { socket: [] }, failures: { socket: [] } })[`chat: ${life}`], 'ok');
  assert.deepEqual(Object.fromEntries(seen), {
    start: [['track', 'never'], 1, [], []],
    SEND: [['never'], 0, [{ id: 'line', event: { type: 'text' } }], [{ type: 'sent' }]],
  });
});

test('an infinite loop of transitions is reported', () => {
  const circle = setup({}).createMachine({ id: 'circle', initial: 'a', states: { a: { always: 'b' }, b: { always: 'a' } } });
  assert.match(model(circle)[`circle: ${life}`] ?? '', /[Ii]nfinite loop/);
});

test('an unbounded search is cut off and reported, and fails if the test gives a `shape`', () => {
  const machine = setup({
    types: { context: {} as { items: readonly number[] } },
    guards: { isFull: ({ context }) => context.items.length > 1_000 },
  }).createMachine({
    id: 'basket',
    context: { items: [] },
    on: { ADD: [{ guard: 'isFull' }, { actions: assign({ items: ({ context }) => [...context.items, 1] }) }] },
  });
  const found = model(machine, { maxStates: 20 });
  assert.match(found['basket: every transition is taken'] ?? '', /cut off at 20 states[^]*basket on ADD \(1\)$/);
  const shaped = model(machine, { maxStates: 20, shape: ({ items }) => items });
  assert.match(shaped[`basket: ${life}`] ?? '', /more than 20 states/);
});

test('the structure rules name the state and its problem', () => {
  const machine = setup({ actors: { load, spare: load }, guards: { isOn: () => true } }).createMachine({
    id: 'form',
    initial: 'a',
    states: { a: { invoke: { src: 'load', onDone: 'b' } }, b: {}, c: {} },
  });
  const said = outcomes((runner) => describeStructure(machine, runner));
  const [first, second, third, fourth] = Object.values(said);
  assert.match(first ?? '', /^form\.a: .* has no onError/);
  assert.equal(second, 'ok');
  assert.match(third ?? '', /guards isOn[^]*actors spare/);
  assert.match(fourth ?? '', /no transition leads to form\.c/);
});
