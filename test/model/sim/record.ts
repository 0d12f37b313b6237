/** Records a simulation run for the inspector: the daemons' statecharts in virtual time, with the faults in the event log. */
import { createDaemonsFacts } from '../../../src/inspector/daemons-facts.ts';
import { createRecorder, type Recorder } from '../../support/recorder.ts';
import { executeSchedule } from './history.ts';
import type { Schedule } from './schedule.ts';
import type { SimWorld, WorldOptions } from '../../../src/sim/world.ts';

export interface RunRecorder extends Required<Pick<WorldOptions, 'inspect' | 'onStory'>> {
  readonly recorder: Recorder;
  /** Call it before stopping the daemons, which is cleanup and not a part of the run. */
  readonly stop: () => void;
}

export function createRunRecorder(seed: number, now: () => number): RunRecorder {
  let isOver = false;
  const clock = { now: (): number => Math.round(now()) };
  const daemons = createDaemonsFacts({ clock: { ...clock, after: () => () => undefined }, masters: ['a simulated Mesos'] });
  const recorder = createRecorder({
    clock,
    title: `seed ${seed}`,
    source: 'simulation',
    seed: String(seed),
    facts: (events) => daemons.now(events),
  });
  return {
    recorder,
    stop: () => void (isOver = true),
    inspect: (place, daemon) => {
      daemons.add(place, daemon);
      return (event) => {
        if (!isOver) recorder.inspect(event);
      };
    },
    // The daemons' own events are already recorded through inspection.
    onStory: ({ source, sentence }) => {
      if (!source.startsWith('daemon-')) recorder.feed.append({ type: '@inspector.decision', sentence: `${source}: ${sentence}` });
    },
  };
}

/** Replays a schedule and writes a recording that `regent inspect FILE` opens. */
export async function recordSchedule(schedule: Schedule, path: string): Promise<void> {
  let world: SimWorld | undefined;
  const { recorder, inspect, onStory, stop } = createRunRecorder(schedule.seed, () => world?.clock.now() ?? 0);
  await executeSchedule(schedule, {
    inspect: (place, daemon, of) => {
      world = of;
      return inspect(place, daemon);
    },
    onEnd: stop,
    onStory,
  });
  await recorder.write(path);
}
