/** `regent demo`: the daemon's own statecharts on a simulated world, with the inspector and a button for every fault. */
import { randomBytes } from 'node:crypto';
import { MachineError, UsageError } from '../../domain/errors.ts';
import { createDemo } from '#inspector/demo.ts';
import { startInspector } from '#inspector/server.ts';
import { builtPage } from '../../inspector/built-page.ts';
import { commandName } from '../../installation.ts';
import { faults } from '../../sim/faults.ts';
import { LiveWorld } from '../demo/live-world.ts';
import type { Output } from '../output.ts';

/** What most people want to see first. */
const shownFirst = ['kill-leader', 'kill-follower', 'move-leader', 'kill-jupyter', 'kill-daemon', 'lose-agent', 'kill-master'];
/** Standing still, real time, and faster. */
const speeds: readonly number[] = [0, 1, 10];

export interface RunningDemo {
  readonly url: string;
  readonly world: LiveWorld;
  close(): Promise<void>;
}

export interface DemoOptions {
  readonly speed: number;
  readonly size: number;
  readonly seed: number;
  /** 0: any that is free. */
  readonly port: number;
}

/** Starts the world and its inspector, on loopback. */
export async function startDemo({ speed, size, seed, port }: DemoOptions): Promise<RunningDemo> {
  const world = new LiveWorld({ name: 'demo', seed, size, speed });
  const buttons = faults.map(({ name, help }) => ({ name, help, isFirst: shownFirst.includes(name) }));
  const demo = createDemo(
    {
      title: 'Faults',
      faults: () => buttons,
      speeds,
      speed: () => world.speed,
      setSpeed: (value) => {
        world.speed = value;
      },
      strike: (fault) => world.strike(fault),
      refusal: 'Not now: etcd would lose its quorum, or the fault has no target. Wait until the cluster is healthy.',
    },
    world.clock,
  );
  const token = randomBytes(16).toString('hex');
  const inspector = await startInspector({
    feed: world.feed,
    clock: world.clock,
    redactor: world.redactor,
    host: '127.0.0.1',
    port,
    token,
    demo,
    ...builtPage(),
    printer: `${commandName} demo`,
  }).catch((error: unknown) => {
    throw new MachineError(`cannot listen on 127.0.0.1:${port}`, {
      cause: error,
      next: 'Choose another port with --port, or 0 for any free port.',
    });
  });
  world.start();
  return {
    url: inspector.url,
    world,
    close: async () => {
      world.end();
      await inspector.close();
    },
  };
}

export async function demo(options: Readonly<Record<string, unknown>>, { out, err, json, quiet }: Output): Promise<number> {
  const { speed, nodes, seed, port } = options;
  // Before the address is printed: from then on a user or a test may end the demo.
  const told = new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
  const running = await startDemo({
    speed: oneOf('speed', speed, speeds),
    size: oneOf('nodes', nodes, [3, 4, 5, 6, 7, 8, 9]),
    seed: wholeNumber('seed', seed ?? Math.floor(Math.random() * 1_000_000), 2 ** 31 - 1),
    port: wholeNumber('port', port, 65_535),
  });
  if (json) out(`${JSON.stringify({ url: running.url, seed: running.world.feed.seed })}\n`);
  else out(`inspector: ${running.url}\n`);
  if (!quiet && !json) {
    err('This cluster is simulated. Inject faults and change its speed in the page. Press Ctrl-C to stop.\n');
  }
  await told;
  await running.close();
  return 0;
}

function oneOf(flag: string, value: unknown, allowed: readonly number[]): number {
  const number = Number(value);
  if (!allowed.includes(number))
    throw new UsageError(`--${flag} ${String(value)}: it must be one of ${allowed.join(', ')}`, { next: 'Run: ./regent demo --help' });
  return number;
}

function wholeNumber(flag: string, value: unknown, most: number): number {
  const number = Number(value);
  if (!Number.isInteger(number) || number < 0 || number > most)
    throw new UsageError(`--${flag} ${String(value)}: expected an integer from 0 to ${most}`, { next: 'Run: ./regent demo --help' });
  return number;
}
