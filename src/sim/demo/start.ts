import { createDemo } from '#inspector/demo.ts';
import { faultGroups } from '../faults.ts';
import type { SimWorld } from '../world.ts';
import { LiveWorld } from './live-world.ts';
import { serveSimulation } from '../../inspector/serve-simulation.ts';

/** The faults that have a button of their own, and its label. */
const shownFirst: Readonly<Record<string, string>> = {
  'kill-leader': 'Kill leader',
  'kill-follower': 'Kill follower',
  'move-leader': 'Move leader',
  'kill-jupyter': 'Kill Jupyter',
  'kill-daemon': 'Kill daemon',
  'lose-agent': 'Cut off a machine',
  'kill-master': 'Kill Mesos master',
};
/** Simulation speeds, as multiples of real time. 0 pauses. */
export const speeds: readonly number[] = [0, 1, 10];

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

function refusalIn(world: SimWorld): string {
  if (world.leader === null) return 'Not now: etcd has no leader. Let the clock run until it has one.';
  if (world.containers.living.every(({ taskId }) => world.canLose(taskId)))
    return 'Not now: the fault has no target that it can hit safely.';
  return 'Not now: etcd would lose its quorum, or the fault has no target. Wait until the cluster is healthy.';
}

/** Starts the simulation, and its inspector on the loopback address. */
export async function startDemo({ speed, size, seed, port }: DemoOptions): Promise<RunningDemo> {
  const world = new LiveWorld({ name: 'demo', seed, size, speed });
  const buttons = Object.entries(faultGroups).flatMap(([group, faults]) =>
    faults.map(({ name, help }) => ({
      name,
      help,
      group,
      isFirst: name in shownFirst,
      ...(shownFirst[name] && { label: shownFirst[name] }),
    })),
  );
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
      asTest: () => world.asTest(),
      refusal: () => refusalIn(world.simulation),
    },
    world.clock,
  );
  const inspector = await serveSimulation('demo', { feed: world.feed, clock: world.clock, redactor: world.redactor, port, demo });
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
