/** Writes a recording for the inspector without a server. */
import { rename, writeFile } from 'node:fs/promises';
import type { InspectionEvent } from 'xstate';
import type { Clock } from '#inspector/clock.ts';
import { createFactsTeller } from '#inspector/facts-teller.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import { createRedactor } from '#inspector/plain.ts';
import { recordingOf } from '#inspector/recording.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';

export interface RecorderOptions {
  /** The run's clock, such as a simulation's virtual clock. */
  readonly clock: Pick<Clock, 'now'>;
  readonly title: string;
  readonly source: string;
  /** The seed that reproduces the run. */
  readonly seed?: string;
  readonly run?: string;
  readonly secrets?: readonly string[];
  /** The minimum number of events to retain. Older ones are evicted. */
  readonly keep?: number;
  readonly facts?: (events: readonly unknown[]) => object | null;
}

export interface Recorder {
  readonly feed: Feed;
  /** For `createActor(…, { inspect })`. Several successive root actors can share it. */
  readonly inspect: (event: InspectionEvent) => void;
  /** Writes the file atomically. */
  write(path: string): Promise<void>;
}

/** Records statecharts without a server, for example a failing simulation run. It sets no timers and never throws into the run. */
export function createRecorder({
  clock,
  title,
  source,
  seed,
  run = seed ?? title,
  secrets = [],
  keep = 200_000,
  facts,
}: RecorderOptions): Recorder {
  const timerlessClock: Clock = { now: () => clock.now(), after: () => () => {} };
  const feed = createFeed({ clock: timerlessClock, run, title, source, keep, ...(seed !== undefined && { seed }) });
  const redactor = createRedactor(secrets);
  const watched = createXStateSource({
    isImmutable: true,
    feed,
    clock: timerlessClock,
    redactor,
    program: { id: 'main', kind: 'native', label: title },
    ...(facts !== undefined && { facts: createFactsTeller({ feed, clock: timerlessClock, redactor, facts }) }),
  });
  return {
    feed,
    inspect: watched.inspect,
    write: async (path) => {
      await writeFile(`${path}.part`, recordingOf(feed));
      await rename(`${path}.part`, path);
    },
  };
}
