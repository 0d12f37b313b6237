/**
 * Measures the page's input latency and heap size in Chromium, with 1,000 actors and 1,000 events a second. The figures are printed, and
 * the assertions allow for a loaded machine. `REGENT_SPEED_SECONDS` sets the duration.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { test } from 'node:test';
import { assign, createActor, enqueueActions, setup, type AnyActorRef } from 'xstate';
import { realClock as clock } from '#inspector/real-clock.ts';
import { createFeed } from '#inspector/feed.ts';
import { createRedactor } from '#inspector/plain.ts';
import { startInspector } from '#inspector/server.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';
import { pageFolder } from '../../browser/sim-inspector.ts';
import { openBrowser, Visitor } from '../../browser/visitor.ts';

const actors = 1_000;
const eventsPerSecond = 1_000;
const seconds = Number(process.env['REGENT_SPEED_SECONDS'] ?? 30);
/** After the warm-up, the ring buffer is full and the JIT has compiled the hot code. */
const warmUpSeconds = seconds / 3;

const worker = setup({ types: { context: {} as { steps: number }, events: {} as { type: 'step'; by: number } } }).createMachine({
  id: 'worker',
  context: { steps: 0 },
  initial: 'idle',
  states: {
    idle: { on: { step: { target: 'working', actions: assign({ steps: ({ context, event }) => context.steps + event.by }) } } },
    working: { on: { step: 'resting' } },
    resting: { on: { step: 'idle' } },
  },
});
const crowd = setup({ actors: { worker } }).createMachine({
  id: 'crowd',
  entry: enqueueActions(({ enqueue }) => {
    for (let k = 0; k < actors; k += 1) enqueue.spawnChild('worker', { id: `worker-${k}` });
  }),
});

test(`${actors} actors, ${eventsPerSecond} events a second for ${seconds} s: the page responds, in bounded memory`, async (context) => {
  const redactor = createRedactor();
  const feed = createFeed({ clock, run: randomUUID(), title: 'crowd', source: 'programs' });
  const source = createXStateSource({ feed, clock, redactor, program: { id: 'crowd', kind: 'xstate5', label: 'crowd' } });
  const root = createActor(crowd, { id: 'crowd', inspect: source.inspect }).start();
  const workers = Object.values(root.getSnapshot().children as Record<string, AnyActorRef>);
  const server = await startInspector({ feed, clock, host: '127.0.0.1', port: 0, token: randomUUID(), redactor, pageFolder });
  const browser = await openBrowser();
  let isStopped = false;
  let sent = 0;
  let load: Promise<void> = Promise.resolve();
  const generateLoad = async (): Promise<void> => {
    const startMs = performance.now();
    while (!isStopped) {
      for (const due = ((performance.now() - startMs) / 1_000) * eventsPerSecond; sent < due; sent += 1)
        workers[(sent * 7) % actors]?.send({ type: 'step', by: 1 });
      await pause(10);
    }
  };
  try {
    await using visitor = await Visitor.open(browser, server.url);
    const { page } = visitor;
    await visitor.ready();
    // Record the time from each input to the next paint, with the Event Timing API.
    await page.evaluate(`(() => {
      window.answers = [];
      new PerformanceObserver((list) => {
        for (const { name, duration } of list.getEntries()) if (name === 'keydown' || name === 'click') window.answers.push(duration);
      }).observe({ type: 'event', durationThreshold: 16 });
    })()`);
    const devtools = await page.context().newCDPSession(page);
    const heapMiB = async (): Promise<number> => {
      await devtools.send('HeapProfiler.collectGarbage');
      return (await devtools.send('Runtime.getHeapUsage')).usedSize / 1024 / 1024;
    };
    /**
     * Returns the quantile function of the input latencies since the last call. The browser omits those under 16 ms, which count as 16 ms.
     */
    const takeLatencies = async (pressed: number): Promise<(quantile: number) => number> => {
      const slow = (await page.evaluate('window.answers.splice(0)')) as number[];
      const answers = [...Array.from({ length: Math.max(0, pressed - slow.length) }, () => 16), ...slow].toSorted((a, b) => a - b);
      return (quantile) => answers[Math.min(answers.length - 1, Math.floor(answers.length * quantile))] ?? 0;
    };
    const keys = ['2', '3', 'ArrowLeft', 'ArrowLeft', 'ArrowRight', '4', '[', 'l', '2', 'l', '3', ' ', 'Home', 'l'];
    // Measure the idle latency as a baseline.
    for (const key of [...keys, ...keys, ...keys]) {
      await page.keyboard.press(key);
      await pause(80);
    }
    const idle = await takeLatencies(3 * keys.length);
    load = generateLoad();
    const heap: number[] = [];
    let pressed = 0;
    const startMs = performance.now();
    let heapAtMs = warmUpSeconds * 1_000;
    for (let now = 0; now < seconds * 1_000; now = performance.now() - startMs) {
      await page.keyboard.press(keys[pressed % keys.length] ?? 'l');
      pressed += 1;
      await pause(150);
      if (now > heapAtMs) {
        heap.push(await heapMiB());
        heapAtMs += 8_000;
      }
    }
    const at = await takeLatencies(pressed);
    const rate = sent / ((performance.now() - startMs) / 1_000);
    context.diagnostic(`input latency when idle: ${idle(0.5)} ms (median), ${idle(0.95)} ms (95th percentile)`);
    context.diagnostic(`${pressed} inputs under load: ${at(0.5)} ms (median), ${at(0.95)} ms (95th percentile), ${at(1)} ms (longest)`);
    context.diagnostic(`${feed.state.seq} events in the feed, ${rate.toFixed(0)} sent a second`);
    context.diagnostic(`heap once the ring was full: ${heap.map((size) => `${size.toFixed(0)} MiB`).join(', ')}`);
    assert.ok(rate > eventsPerSecond * 0.9, `${rate.toFixed(0)} events a second`);
    // The limit is 100 ms, plus an allowance if the machine is slow even when idle.
    assert.ok(at(0.95) <= 100 + 2 * Math.max(0, idle(0.95) - 16), `95 % of all inputs within ${at(0.95)} ms, ${idle(0.95)} ms when idle`);
    assert.ok((heap.at(-1) ?? 0) < (heap[0] ?? 0) * 1.3 + 5, `the heap grew: ${heap.join(', ')}`);
    visitor.assertClean();
  } finally {
    isStopped = true;
    await load;
    root.stop();
    await browser.close();
    await server.close();
  }
});
