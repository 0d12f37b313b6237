/** `regent demo`: runs the daemon's statecharts in the simulator, with the inspector and a button for every fault. */
import { randomBytes } from 'node:crypto';
import { MachineError, UsageError } from '../../domain/errors.ts';
import { createDemo } from '#inspector/demo.ts';
import { startInspector } from '#inspector/server.ts';
import { builtPage } from '../../inspector/built-page.ts';
import { commandName } from '../../util/installation.ts';
import { faults } from '../../sim/faults.ts';
import { LiveWorld } from '../demo/live-world.ts';
import type { Output } from '../../util/output.ts';

/** The faults whose buttons are visible before the user expands the list. */
const shownFirst = ['kill-leader', 'kill-follower', 'move-leader', 'kill-jupyter', 'kill-daemon', 'lose-agent', 'kill-master'];
/** Simulation speeds, as multiples of real time. 0 pauses. */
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
  /** 0 picks a free port. */
  readonly port: number;
}

/** Starts the simulation, and its inspector on the loopback address. */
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
  // Install the handlers before printing the URL, because a user or a test may stop the demo as soon as it appears.
  const interrupted = new Promise<void>((resolve) => {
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
  await interrupted;
  await running.close();
  return 0;
}

function oneOf(flag: string, value: unknown, allowed: readonly number[]): number {
  const number = Number(value);
  if (!allowed.includes(number))
    throw new UsageError(`--${flag} ${String(value)}: it must be one of ${allowed.join(', ')}`, { next: 'Run: ./regent demo --help' });
  return number;
}

function wholeNumber(flag: string, value: unknown, max: number): number {
  const number = Number(value);
  if (!Number.isInteger(number) || number < 0 || number > max)
    throw new UsageError(`--${flag} ${String(value)}: expected an integer from 0 to ${max}`, { next: 'Run: ./regent demo --help' });
  return number;
}
