// @tags ci linux
/** The model checker names what a model lacks, keeps the machine away from real actors, and locates failures in the user's test. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, mock, test } from 'node:test';
import { assign, createActor, createMachine, enqueueActions, forwardTo, fromPromise, fromTransition, sendTo, setup } from 'xstate';
import { checkModel, describeModel, describeStructure, Run, shortestPath, transitionPaths } from '#model-tests';
import { builtIn, model } from './model-tests-outcomes.ts';

mock.method(console, 'warn', () => undefined);

const invariants = { holds: () => true };

describe('a machine that needs input', () => {
  const greeter = (config) => createMachine({ id: 'greeter', on: { GREET: { actions: 'greet' } }, ...config });
  const readers = {
    'its context': greeter({ context: ({ input }) => ({ name: input.name }) }),
    'an entry action': greeter({ entry: assign(({ event }) => ({ name: event.input.name })) }),
  };

  for (const [reader, machine] of Object.entries(readers)) {
    test(`in ${reader} fails every test without \`inputs\`, and each names the option`, () => {
      const results = Object.entries(model(machine, { invariants }));
      assert.equal(results.length, 3);
      for (const [name, message] of results) assert.match(message, /`inputs`/, name);
      assert.equal(checkModel(machine).isComplete, false);
      assert.throws(() => transitionPaths(machine), /`inputs`/);
      assert.throws(() => shortestPath(machine, () => true), /`inputs`/);
      assert.deepEqual(Object.values(model(machine, { invariants, inputs: [{ name: 'a' }] })), ['ok', 'ok', 'ok']);
    });
  }

  test('passes no invariant if it starts with none of the given inputs', () => {
    assert.match(model(readers['its context'], { invariants, inputs: [null] })['greeter: holds'], /failed to start/);
  });

  test('is incomplete if it starts without one, unless `inputs` lists undefined', () => {
    const machine = greeter({ context: ({ input }) => ({ ...input }) });
    assert.match(checkModel(machine).skipped.join(), /`inputs`/);
    assert.equal(checkModel(machine, { inputs: [undefined] }).isComplete, true);
    assert.equal(checkModel(greeter({ context: () => ({}) })).isComplete, true);
  });
});

test('a machine that reads its input from the initial event is incomplete without one', () => {
  const guard = ({ event }) => event.input?.isAdmin === true;
  for (const config of [
    { entry: assign(({ event }) => ({ ...event.input })) },
    { context: () => ({}), initial: 'a', states: { a: { always: { guard, target: 'b' } }, b: {} } },
    { invoke: { src: fromPromise(assert.fail), input: ({ event }) => event.input, onError: {} } },
  ]) {
    assert.match(checkModel(createMachine(config)).skipped.join(), /`inputs`/);
    assert.deepEqual(checkModel(createMachine(config), { inputs: [{}] }).skipped, []);
  }
});

describe('an event for an actor outside the machine', () => {
  const ping = { type: 'PING' };
  const peerOf = ({ context }) => context.peer;
  const sends = {
    sendTo: sendTo(peerOf, ping),
    'a delayed sendTo': sendTo(peerOf, ping, { delay: 5 }),
    forwardTo: forwardTo(peerOf),
    enqueueActions: enqueueActions(({ context, enqueue }) => enqueue.sendTo(context.peer, ping)),
    'a reply to the sender of an event': sendTo(({ event }) => event.from, ping),
  };

  for (const [how, actions] of Object.entries(sends)) {
    test(`is recorded and not delivered: ${how}`, () => {
      const peer = createActor(fromTransition((count) => count + 1, 0)).start();
      const machine = createMachine({ context: ({ input }) => input, on: { PING: { actions } } });
      const { counterexamples } = checkModel(machine, {
        inputs: [{ peer }],
        events: [{ ...ping, from: peer }],
        invariants: { 'is quiet': ({ told }) => told.length === 0 },
        maxStates: 10,
      });
      assert.deepEqual([counterexamples.map(({ invariant }) => invariant), peer.getSnapshot().context], [['is quiet'], 0]);
    });
  }

  test('makes the search incomplete if it is addressed by a system id that no child has', () => {
    const on = { GO: { actions: sendTo(({ system }) => system.get('log'), ping) } };
    assert.match(checkModel(createMachine({ on })).skipped.join(), /`systemId`.*: log/);
    const invoke = { src: fromPromise(assert.fail), systemId: 'log', onError: {} };
    assert.deepEqual(checkModel(createMachine({ on, invoke })).skipped, []);
  });

  test('is recorded at the start too, and if a plain object stands in for the actor', () => {
    const machine = createMachine({ context: ({ input }) => input, entry: sends.sendTo });
    assert.deepEqual(new Run(machine, { peer: { send: assert.fail } }).last.told, [ping]);
  });
});

describe('a value that the machine reads but the model does not give', () => {
  const loader = (invoke, loaded = {}) =>
    setup({ actors: { load: fromPromise(assert.fail) } }).createMachine({
      id: 'loader',
      context: { user: null },
      initial: 'loading',
      states: { loading: { invoke: { src: 'load', onDone: 'loaded', onError: 'done', ...invoke } }, loaded, done: { type: 'final' } },
    });
  const leave = { on: { LEAVE: 'done' } };
  const outputReaders = {
    'an action throws': loader({ onDone: { target: 'done', actions: assign({ user: ({ event }) => event.output.user }) } }),
    'a later guard throws': loader(
      { onDone: { target: 'loaded', actions: assign({ user: ({ event }) => event.output }) } },
      { on: { LEAVE: { guard: ({ context }) => context.user.isKnown, target: 'done' } } },
    ),
    'it is spread': loader(
      { onDone: { target: 'loaded', actions: assign({ user: ({ event: { type: _, ...rest } }) => rest.output }) } },
      { on: { LEAVE: { guard: ({ context }) => context.user.isKnown, target: 'done' } } },
    ),
    'nothing throws': loader({ onDone: [{ guard: ({ event }) => event.output?.isKnown, target: 'loaded' }, { target: 'done' }] }, leave),
  };

  for (const [what, machine] of Object.entries(outputReaders)) {
    test(`an output: ${what}, and every failure names the actor and the option`, () => {
      const { isComplete, skipped } = checkModel(machine);
      assert.equal(isComplete, false);
      assert.match(skipped.join(), /`answers`.*load/);
      const failures = Object.values(model(machine)).filter((message) => message !== 'ok');
      assert.notEqual(failures.length, 0);
      for (const message of failures) assert.match(message, /`answers`.*load/);
      assert.equal(checkModel(machine, { answers: { load: [{ isKnown: true }, {}] } }).isComplete, true);
    });
  }

  test('an output that is not read, or is given as undefined, leaves the search complete', () => {
    assert.equal(checkModel(loader({}, leave)).isComplete, true);
    assert.equal(checkModel(outputReaders['nothing throws'], { answers: { load: [undefined] } }).isComplete, true);
  });

  test('a field of an event makes the search incomplete', () => {
    const machine = loader({}, { on: { LEAVE: [{ guard: ({ event }) => event.isSure, target: 'done' }, {}] } });
    assert.match(checkModel(machine).skipped.join(), /`events`.*LEAVE\.isSure/);
  });

  test('so does a field that is tested with `in`, copied by a spread, or first read after hundreds of states', () => {
    const count = { actions: assign({ n: ({ context }) => Math.min(context.n + 1, 300) }) };
    for (const GO of [
      { guard: ({ event }) => 'isSure' in event },
      { actions: assign(({ event: { type: _, ...rest } }) => rest) },
      { guard: ({ context, event }) => context.n === 300 && event.isSure },
    ])
      assert.match(checkModel(createMachine({ context: { n: 0 }, on: { GO, COUNT: count } })).skipped.join(), /`events`\): GO\.[\w*]+$/);
  });

  test('an event that is only stored or forwarded leaves the search complete', () => {
    const actions = [assign({ last: ({ event }) => event }), forwardTo('child')];
    const invoke = { id: 'child', src: fromPromise(assert.fail) };
    const machine = createMachine({ context: { last: null }, invoke, on: { GO: { actions } } });
    assert.deepEqual(checkModel(machine, { answers: { child: [] }, failures: { child: [] } }).skipped, []);
  });

  test("a field of an actor's error makes the search incomplete", () => {
    const machine = loader({ onError: [{ guard: ({ event }) => event.error.status === 401, target: 'loaded' }, { target: 'done' }] }, leave);
    assert.match(checkModel(machine).skipped.join(), /`failures`.*load\.status/);
    assert.equal(checkModel(machine, { failures: { load: [{ status: 401 }, new Error('x')] } }).isComplete, true);
  });
});

describe('a failure', () => {
  const stuck = createMachine({ id: 'stuck', initial: 'a', states: { a: {}, b: { on: { GO: 'a' } } } });

  test("has a stack that begins in the user's test, for runners that show its source", () => {
    const runs = [];
    const runner = { test: (_, run) => runs.push(run) };
    describeModel(stuck, { invariants: { fails: () => false }, ...runner });
    describeStructure(stuck, runner);
    const frames = runs.flatMap((run) => {
      try {
        run();
        return [];
      } catch (error) {
        return [/^ +at .*:\d+.*/m.exec(error.stack)[0]];
      }
    });
    assert.equal(frames.length, 4);
    for (const frame of frames) assert.ok(frame.includes(import.meta.url), frame);
  });

  test("is reported by node:test at the line of the user's test, also behind a helper", (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'model-tests-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const imports = `import { describeModel } from '${import.meta.resolve('#model-tests')}';`;
    writeFileSync(join(folder, 'helper.mjs'), `${imports}\nexport const check = (machine) => describeModel(machine);`);
    const lines = [
      imports,
      `import { createMachine } from '${import.meta.resolve('xstate')}';`,
      `import { check } from './helper.mjs';`,
      `describeModel(createMachine({ on: { GO: { actions: 'go' } } }), { invariants: { fails: () => false } });`,
      `check(createMachine({}));`,
    ];
    writeFileSync(join(folder, 'own.test.mjs'), lines.join('\n'));
    const { stdout } = spawnSync(process.execPath, ['--test', '--test-reporter=spec'], { cwd: folder, env: {}, encoding: 'utf8' });
    assert.deepEqual(stdout.match(/^test at .*/gm), ['test at own.test.mjs:4:1', 'test at own.test.mjs:5:1'], stdout);
    assert.ok(stdout.includes(builtIn) && !stdout.includes('packages/model-tests'), stdout);
  });
});

test('a model that gives every event and error runs each move once', () => {
  const count = mock.fn(({ context }) => (context.count + 1) % 5);
  const machine = createMachine({
    context: { count: 0 },
    invoke: { id: 'load', src: fromPromise(assert.fail), onError: {} },
    on: { ADD: { actions: assign({ count }) } },
  });
  const { states, isComplete } = checkModel(machine, { events: [{ type: 'ADD' }], failures: { load: [new Error('offline')] } });
  assert.deepEqual([isComplete, count.mock.callCount()], [true, states]);
});

test('paths treat `events: null` as no given events', () => {
  const machine = createMachine({ initial: 'a', states: { a: { on: { GO: 'b' } }, b: {} } });
  const { paths, untaken } = transitionPaths(machine, { events: null });
  assert.deepEqual([paths.length, untaken], [1, []]);
});
