/** Records a simulation run for the inspector: the daemons' statecharts in virtual time, with the faults in the event log. */
import { createDaemonsFacts } from '../../../src/inspector/daemons-facts.ts';
import { createRecorder } from '#inspector/recording.ts';
import { executeSchedule } from './history.ts';
import type { Schedule } from './schedule.ts';
import type { SimWorld } from '../../../src/sim/world.ts';

/** Replays a schedule and writes a recording that `regent inspect FILE` opens. */
export async function recordSchedule(schedule: Schedule, path: string): Promise<void> {
  let world: SimWorld | undefined;
  let isOver = false;
  const clock = { now: (): number => Math.round(world?.clock.now() ?? 0) };
  const daemons = createDaemonsFacts({ clock: { ...clock, after: () => () => undefined }, masters: ['a simulated Mesos'] });
  const recorder = createRecorder({
    clock,
    title: `seed ${schedule.seed}`,
    source: 'simulation',
    seed: String(schedule.seed),
    facts: (events) => daemons.now(events),
  });
  await executeSchedule(schedule, {
    inspect: (place, daemon, of) => {
      world = of;
      daemons.add(place, daemon);
      return (event) => {
        if (!isOver) recorder.inspect(event);
      };
    },
    // Stopping the daemons afterwards is cleanup, so it is not recorded.
    onEnd: () => (isOver = true),
    // The daemons' own events are already recorded through inspection.
    onStory: ({ source, sentence }) => {
      if (!source.startsWith('daemon-')) recorder.feed.append({ type: '@inspector.decision', sentence: `${source}: ${sentence}` });
    },
  });
  await recorder.write(path);
}
