/** The client must neither disturb the inspected program nor leak its hidden data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assign, createActor, createMachine, emit, fromPromise, setup, type AnyActorLogic } from 'xstate';
import { createClient, type InspectOptions } from '#inspector/client/client.ts';
import { createFeed } from '#inspector/feed.ts';
import { watchNative } from '#inspector/native.ts';
import { createRedactor, redacted } from '#inspector/plain.ts';

/** Runs a machine with the client. `flush` returns what went over the wire since the last call. */
function inspected(machine: AnyActorLogic, options: InspectOptions = {}, input?: unknown) {
  const due: (() => void)[] = [];
  const clock = { now: () => 0, after: (delayMs: number, run: () => void) => (delayMs < 500 && due.push(run), () => undefined) };
  const feed = createFeed({ clock, run: 'r', title: 't', source: 'programs' });
  const reader = watchNative(feed, createRedactor(), { id: 'p', kind: 'native', label: 'p' });
  const sent: string[] = [];
  let open = (): void => undefined;
  const client = createClient(options, clock, (opened) => {
    open = opened;
    const send = (text: string): void => {
      sent.push(text);
      reader.read((JSON.parse(text) as { lines: unknown[] }).lines);
    };
    return { send, waiting: () => 0, close: () => undefined };
  });
  open();
  const actor = createActor(machine, { inspect: client.inspect, input });
  actor.subscribe({ error: () => undefined });
  actor.start();
  const flush = (): string => {
    for (const run of due.splice(0)) run();
    return sent.splice(0).join('\n');
  };
  const shown = () => (flush(), feed.state.actors.get(`p/${actor.sessionId}`) ?? assert.fail('the actor is unknown'));
  return { actor, flush, shown, sent };
}

const keeper = createMachine({
  id: 'keeper',
  context: { value: null, after: 0 },
  on: { keep: { actions: assign(({ context, event }) => ({ value: event['value'] as null, after: context.after + 1 })) } },
});
const times = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, index) => make(index));

test('an event costs a bounded number of bytes, whatever it carries, and the rest of the context is still shown', () => {
  const clique = times(30, () => ({}) as Record<string, unknown>);
  for (const member of clique) Object.assign(member, clique);
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const values: Readonly<Record<string, unknown>> = {
    clique,
    shared: times(9, () => 0).reduce<unknown>((inner) => times(400, () => inner), 'leaf'),
    deep: times(100_000, () => 0).reduce<unknown>((next) => ({ next }), null),
    wide: Object.fromEntries(times(50_000, (index) => [`k${index}`, index])),
    sparse: Object.assign([], { length: 2 ** 31 }),
    texts: times(400, () => 'token '.repeat(200_000)),
    keys: Object.fromEntries(times(100, (index) => [`${index}${'k'.repeat(10_000)}`, 1])),
    map: new Map(times(50_000, (index) => [index, { index }])),
    set: new Set(times(50_000, String)),
    bytes: new Float64Array(5_000_000),
    bigint: 1n << 10_000_000n,
    revoked: revoked.proxy,
    trap: new Proxy({}, { ownKeys: () => assert.fail('no keys'), has: () => assert.fail('no members') }),
    json: { toJSON: () => assert.fail('no JSON') },
  };
  const { actor, flush, shown } = inspected(keeper);
  for (const [index, [name, value]] of Object.entries(values).entries()) {
    actor.send({ type: 'keep', value });
    const { length } = flush();
    assert.ok(length < 400_000, `${name}: ${length} bytes`);
    assert.equal((shown().snapshot.context as { after: number }).after, index + 1, name);
    actor.send({ type: 'ignored' });
    assert.ok(flush().length < 1_000, `${name} is not sent again`);
  }
});

test('reading an infinite value is bounded, getters are never called, and cycles are marked', () => {
  let reads = 0;
  const endless = (): object =>
    new Proxy(
      {},
      {
        ownKeys: () => times(50, String),
        getOwnPropertyDescriptor: () => ((reads += 1), { value: endless(), enumerable: true, configurable: true }),
      },
    );
  const { plain } = createRedactor();
  plain(endless());
  assert.ok(reads < 100_000, `${reads} reads`);
  const value = {
    count: 1,
    get next(): number {
      return (this.count += 1);
    },
    self: {},
  };
  value.self = value;
  assert.deepEqual(plain(value), { count: 1, next: '[getter]', self: '[circular]' });
  assert.equal(value.count, 1);
});

test("serialization calls neither an RPC proxy, nor an error's getters, nor a toJSON getter", () => {
  const calls: string[] = [];
  // As in Comlink and tRPC, every member is a remote procedure.
  const remote = (path: string, target: object = () => undefined): object =>
    new Proxy(target, { has: () => true, get: (_, key) => remote(`${path}.${String(key)}`), apply: () => calls.push(path) });
  const getter = (name: string) => ({ get: () => calls.push(name) });
  const { plain } = createRedactor();
  plain([remote('callable'), remote('object', {}), Object.defineProperty({}, 'toJSON', getter('toJSON'))]);
  assert.deepEqual(plain(Object.defineProperties(new Error(), { message: getter('message'), name: getter('name') })), {
    '@type': 'Error',
    message: '[getter]',
  });
  assert.deepEqual(calls, []);
  assert.deepEqual(plain(new DOMException('too late', 'AbortError')), { '@type': 'AbortError', message: 'too late' });
});

test('reading many large collections is bounded', () => {
  let reads = 0;
  class Counted extends Map<number, number> {
    override *[Symbol.iterator](): MapIterator<[number, number]> {
      for (;;) yield [(reads += 1), 0];
    }
  }
  createRedactor().plain(times(10, () => times(400, () => new Counted())));
  assert.ok(reads < 100_000, `${reads} reads`);
});

test("a guard's result is sent as a boolean", () => {
  const user: Record<string, unknown> = { photo: 'x'.repeat(1_000_000) };
  user['self'] = user;
  const machine = setup({ guards: { isPaid: () => 918_273 as never, hasUser: () => user as never, isAdmin: () => undefined as never } });
  for (const guard of ['isPaid', 'hasUser'] as const) {
    const { actor, flush } = inspected(machine.createMachine({ on: { go: [{ guard: 'isAdmin' }, { guard }] } }));
    actor.send({ type: 'go' });
    assert.ok(flush().includes(`"asked":[{"guard":"isAdmin","said":false},{"guard":"${guard}","said":true}]`), guard);
  }
});

test('a program that sends without ever yielding does not pile up events', () => {
  const { actor, sent } = inspected(keeper);
  for (let k = 0; k < 600; k += 1) actor.send({ type: 'keep', value: `${k}${'x'.repeat(4_000)}` });
  assert.ok(sent.length >= 4 && sent.every(({ length }) => length < 1_200_000));
});

test('nothing under a hidden key leaves the program', async () => {
  const mark = 918_273;
  class Employee {
    readonly salary = mark;
    toJSON(): object {
      return { pay: this.salary };
    }
  }
  const kinds = [mark, `${mark}`, BigInt(mark), Symbol(mark), [mark], { [mark]: true }, new Map([[mark, 1]]), new Uint8Array(mark)];
  const planted = {
    all: [...kinds, new Error(`${mark}`), { [`f${mark}`]: () => 0 }[`f${mark}`]].map((salary) => ({ salary })),
    named: new Map([['salary', mark]]),
    mixed: new Map<unknown, unknown>([
      [1, 2],
      ['salary', mark],
      [{ salary: mark }, 3],
    ]),
    set: new Set([{ salary: mark }]),
    error: Object.assign(new Error('no', { cause: { salary: mark } }), { salary: mark }),
    instance: new Employee(),
    nested: { pay: { salary: mark }, toJSON: () => mark },
  };
  const payroll = createMachine({
    context: ({ input }) => ({ input, flags: { salary: true }, salary: 1 }),
    initial: 'working',
    states: {
      working: {
        meta: { name: 'working', tone: 'good', salary: mark },
        entry: [emit({ type: 'paid', planted }), ({ context }) => Object.assign(context, { salary: 918273 })],
        invoke: [
          { src: fromPromise(() => Promise.resolve(planted)), input: planted },
          { src: fromPromise(() => Promise.reject(planted.error)), onError: {} },
        ],
        on: { raise: { guard: ({ context }) => context['salary'] === 918273, target: 'done' } },
      },
      done: { type: 'final' },
    },
    output: () => planted,
  });
  const { actor, flush, shown } = inspected(payroll, { hide: ['salary'] }, planted);
  await new Promise(setImmediate);
  actor.send({ type: 'raise', planted, salary: mark });
  const wire = flush();
  assert.equal(shown().snapshot.status, 'done');
  assert.doesNotMatch(wire, /918_?273/);
  assert.deepEqual(new Set(wire.match(/"salary":[^,}]*/g)), new Set([`"salary":"${redacted}"`]));
});

test('a key is also hidden in a decision, as the name of an error, as a number in a Map, and in the value of custom logic', () => {
  const mark = '918273';
  const hide = ['sentence', 'code', 'severity', 'fields', 'name', '42', 'salary'];
  const machine = createMachine({
    context: { error: Object.assign(new Error('no'), { name: mark }), byId: new Map([[42, mark]]) },
    entry: emit({ type: 'decision', sentence: mark, code: mark, severity: mark, fields: { mark } }),
  });
  const snapshot = { status: 'active', output: undefined, error: undefined, value: { salary: mark } } as const;
  const custom = { getInitialSnapshot: () => snapshot, getPersistedSnapshot: () => snapshot, transition: () => snapshot };
  for (const logic of [machine, custom]) {
    const wire = inspected(logic, { hide }).flush();
    assert.deepEqual([wire.includes(redacted), wire.match(/.{20}918273/g)], [true, null]);
  }
});

test('a context that is mutated in place is shown with its current value', () => {
  const context = { items: [1], seen: new Map<string, number>(), inner: { count: 0 } };
  const change = (): void => {
    context.items.push(2);
    context.seen.set('a', 1);
    context.inner.count += 1;
  };
  const { actor, shown } = inspected(
    createMachine({ context, on: { act: { actions: change }, assign: { actions: assign(() => (change(), context)) } } }),
  );
  actor.send({ type: 'act' });
  assert.deepEqual(shown().snapshot.context, { items: [1, 2], seen: { '@type': 'Map', a: 1 }, inner: { count: 1 } });
  actor.send({ type: 'assign' });
  assert.deepEqual(shown().snapshot.context, { items: [1, 2, 2], seen: { '@type': 'Map', a: 1 }, inner: { count: 2 } });
});

test('a root without an id is named after its machine', () => {
  assert.equal(inspected(keeper).shown().name, 'keeper');
  assert.match(inspected(createMachine({})).shown().name, /^x:\d+$/);
});
