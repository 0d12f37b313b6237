/**
 * The inspector's overhead in the daemon: `node bench/inspector-feed.bench.ts`. 1,000 statecharts receive the same events without an
 * inspector, with one, and with one that has a viewer. The budget is 30 µs per event, or 3 % of a core at 1,000 events per second.
 * Exits with 1 if the overhead is higher, or if the heap keeps growing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { assign, createActor, sendTo, setup } from 'xstate';
import { WebSocket } from 'ws';
import { attachInspector, type Inspector } from '#inspector/attach.ts';
import type { Clock } from '#inspector/clock.ts';
import { median } from './median.ts';

if (!isMainThread) {
  // The viewer runs in another thread, so that its work does not count as the daemon's.
  new WebSocket(String(workerData), { headers: { authorization: 'Bearer token-of-the-bench' } }).on('message', () => {});
  await new Promise(() => {});
}

const children = 999;
const eventsPerRound = 5_000;
const rounds = 9;
const allowedUs = 30;
const allowedGrowthMiB = 24;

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

const baseline = bench('no inspector', null);
const unwatched = bench('inspector, no viewer', attach());
const served = attach();
const server = await served.serve('127.0.0.1', 0);
const watched = bench('inspector, one viewer', served);
const viewer = new Worker(import.meta.filename, { workerData: `ws://127.0.0.1:${server?.port ?? 0}/feed` });
// Wait until the server counts the viewer.
for (let viewers = 0; viewers === 0; await delay(20)) {
  const health = (await (await fetch(`http://127.0.0.1:${server?.port ?? 0}/healthz`)).json()) as { viewers: number };
  viewers = health.viewers;
}

const benches = [baseline, unwatched, watched];
const times = new Map<string, number[]>(benches.map(({ name }) => [name, []]));
const memory: number[] = [];
for (let n = 0; n < rounds + 2; n += 1) {
  for (const { name, round } of benches) {
    const us = round();
    // The first two rounds are the warm-up.
    if (n >= 2) times.get(name)?.push(us);
    await delay(60);
  }
  globalThis.gc?.();
  memory.push(process.memoryUsage().heapUsed / 1024 ** 2);
}
const base = median(times.get(baseline.name) ?? []);
let isWithinBudget = true;
for (const { name } of benches.slice(1)) {
  const costUs = median(times.get(name) ?? []) - base;
  isWithinBudget &&= costUs <= allowedUs;
  process.stdout.write(
    JSON.stringify({
      bench: 'inspector-feed',
      case: name,
      costUsPerEvent: Number(costUs.toFixed(2)),
      percentAt1000PerSecond: Number((costUs / 10).toFixed(2)),
      allowedPercent: allowedUs / 10,
      eventUs: Number(base.toFixed(2)),
    }) + '\n',
  );
}
// Both inspectors' ring buffers are full by the seventh round, so any later growth is a leak.
const growth = (memory.at(-1) ?? 0) - (memory[6] ?? 0);
if (globalThis.gc !== undefined) {
  isWithinBudget &&= growth <= allowedGrowthMiB;
  process.stdout.write(
    JSON.stringify({
      bench: 'inspector-feed',
      case: 'heap after the first ring',
      heapMiB: memory.map(Math.round),
      growthMiB: Number(growth.toFixed(1)),
    }) + '\n',
  );
}
await viewer.terminate();
for (const { stop } of benches) stop();
await served.close();
process.exitCode = isWithinBudget ? 0 : 1;
