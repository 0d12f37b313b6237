/**
 * The inspector's overhead in the daemon. 1,000 statecharts receive the same events without an inspector, with one, and with one that has a
 * viewer. The goal of 30 µs per event is 3 % of a core at 1,000 events per second.
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { assign, createActor, sendTo, setup } from 'xstate';
import { WebSocket } from 'ws';
import { attachInspector, type Inspector } from '#inspector/attach.ts';
import type { Clock } from '#inspector/clock.ts';
import { median } from './median.ts';
import type { Row } from './run.ts';

if (!isMainThread) {
  // The viewer runs in another thread, so that its work does not count as the daemon's.
  new WebSocket(String(workerData), { headers: { authorization: 'Bearer token-of-the-bench' } }).on('message', () => {});
  await new Promise(() => {});
}

const children = 999;
const eventsPerRound = 5_000;
const rounds = 9;
/** The most overhead, in multiples of an event without an inspector. Runs vary between 2.1 and 3.7. */
const maxOverhead = 4.5;

const clock: Clock = {
  now: () => Date.now(),
  after: (delayMs, run) => {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  },
};

interface ChildContext {
  count: number;
  report: { readonly slot: number; readonly address: string; readonly phase: string; readonly seen: readonly number[] };
  why: string;
}

/** A small statechart with a nested context, a guard and a delay. */
const child = setup({
  types: {
    input: {} as { slot: number },
    context: {} as ChildContext,
    events: {} as { type: 'work'; with: { readonly taskId: string; readonly phase: string; readonly why: string } } | { type: 'rest' },
  },
  guards: { canWork: ({ context }) => context.count >= 0 },
}).createMachine({
  id: 'child',
  context: ({ input }) => ({ count: 0, report: { slot: input.slot, address: '10.60.0.1', phase: 'wanted', seen: [1, 2, 3] }, why: '' }),
  initial: 'resting',
  states: {
    resting: {
      on: {
        work: {
          guard: 'canWork',
          target: 'working',
          actions: assign(({ context, event }) => ({
            count: context.count + 1,
            why: event.with.why,
            report: { ...context.report, phase: event.with.phase },
          })),
        },
      },
    },
    working: {
      after: { 60000: 'resting' },
      on: { work: { target: 'resting', actions: assign({ count: ({ context }) => context.count + 1 }) } },
    },
  },
});

const parent = setup({
  types: { context: {} as { sent: number }, events: {} as { type: 'pass'; to: number } },
  actors: { child },
}).createMachine({
  id: 'parent',
  context: { sent: 0 },
  invoke: Array.from({ length: children }, (_, slot) => ({ id: `child-${slot}`, src: 'child' as const, input: { slot } })),
  on: {
    pass: {
      actions: [
        assign({ sent: ({ context }) => context.sent + 1 }),
        sendTo(
          ({ event }) => `child-${event.to}`,
          ({ context }) => ({
            type: 'work',
            with: { taskId: `bench-${context.sent}`, phase: 'running', why: `the ${context.sent}th time` },
          }),
        ),
      ],
    },
  },
});

interface Bench {
  readonly name: string;
  readonly samplesUs: number[];
  readonly round: () => number;
  readonly stop: () => void;
}

/** Each `pass` causes two events, one in the parent and one in a child. `round` returns the microseconds per event. */
function bench(name: string, inspector: Inspector | null): Bench {
  const actor = createActor(parent, { id: 'parent', ...(inspector !== null && { inspect: inspector.inspect }) });
  actor.start();
  let next = 0;
  return {
    name,
    samplesUs: [],
    round: () => {
      const startedMs = performance.now();
      for (let n = 0; n < eventsPerRound / 2; n += 1) {
        actor.send({ type: 'pass', to: next });
        next = (next + 1) % children;
      }
      return ((performance.now() - startedMs) * 1_000) / eventsPerRound;
    },
    stop: () => actor.stop(),
  };
}

const attach = (): Inspector =>
  attachInspector({
    clock,
    run: 'bench',
    title: 'bench',
    source: 'daemon',
    token: 'token-of-the-bench',
    secrets: ['another-secret', 'a-third-secret'],
    control: null,
    pageFolder: null,
    onTrouble: (message, error) => process.stderr.write(`${message}: ${String(error)}\n`),
  });

export default async function measure(): Promise<readonly Row[]> {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  await using cleanup = new AsyncDisposableStack();
  const served = cleanup.adopt(attach(), (inspector) => inspector.close());
  const benches = [bench('no inspector', null), bench('inspector, no viewer', attach()), bench('inspector, one viewer', served)];
  for (const { stop } of benches) cleanup.defer(stop);
  const server = (await served.serve('127.0.0.1', 0)) ?? assert.fail("the inspector's server did not start");
  const viewer = new Worker(import.meta.filename, { workerData: `ws://127.0.0.1:${server.port}/feed` });
  cleanup.defer(async () => {
    await viewer.terminate();
  });
  await untilViewed(server.port);

  const heapMiB: number[] = [];
  for (let n = 0; n < rounds + 2; n += 1) {
    for (const { round, samplesUs } of benches) {
      const us = round();
      // The first two rounds are the warm-up.
      if (n >= 2) samplesUs.push(us);
      await delay(60);
    }
    collectGarbage();
    heapMiB.push(process.memoryUsage().heapUsed / 1024 ** 2);
  }
  const baseUs = median(benches[0]?.samplesUs ?? []);
  // Both inspectors' ring buffers are full by the seventh round, so any later growth is a leak.
  const growthMiB = (heapMiB.at(-1) ?? Number.NaN) - (heapMiB[6] ?? Number.NaN);
  return [
    { what: 'an event without an inspector', measured: `${baseUs.toFixed(1)} µs` },
    ...benches.slice(1).flatMap(({ name, samplesUs }): Row[] => {
      const costUs = median(samplesUs) - baseUs;
      const overhead = costUs / baseUs;
      return [
        { what: `overhead: ${name}`, measured: `${costUs.toFixed(1)} µs`, figure: ['inspector-feed.event', costUs] },
        { what: `the same in events, at most ${maxOverhead}`, measured: overhead.toFixed(2), ratio: maxOverhead / overhead, atLeast: 1 },
      ];
    }),
    { what: 'heap growth with a full ring buffer', measured: `${growthMiB.toFixed(1)} MiB`, figure: ['inspector-feed.growth', growthMiB] },
  ];
}

async function untilViewed(port: number): Promise<void> {
  for (let viewers = 0; viewers === 0; await delay(20))
    ({ viewers } = (await (await fetch(`http://127.0.0.1:${port}/healthz`)).json()) as { viewers: number });
}
