/** Helpers for the inspector's tests: a manual clock, a feed of a running machine, and a WebSocket viewer. */
import { createActor, type AnyStateMachine } from 'xstate';
import { WebSocket } from 'ws';
import type { Clock } from '#inspector/clock.ts';
import { deflated } from '#inspector/deflated.ts';
import { createFeed, type Feed, type FeedOptions } from '#inspector/feed.ts';
import type { FeedEvent, KeyFrame, ServerMessage } from '#inspector/feed-format.ts';
import { createRedactor, type Redactor } from '#inspector/plain.ts';
import { createXStateSource, type XStateSource } from '#inspector/xstate-source.ts';

export { realClock } from '#inspector/real-clock.ts';

export interface ManualClock extends Clock {
  /** Advances the time and runs the timers that become due, in order. */
  advance(ms: number): void;
}

export function manualClock(startMs = 1_000_000): ManualClock {
  let nowMs = startMs;
  let timers: { dueMs: number; run: () => void }[] = [];
  return {
    now: () => nowMs,
    after: (delayMs, run) => {
      const timer = { dueMs: nowMs + delayMs, run };
      timers.push(timer);
      return () => void (timers = timers.filter((other) => other !== timer));
    },
    advance: (ms) => {
      const endMs = nowMs + ms;
      for (;;) {
        const [next] = timers.filter(({ dueMs }) => dueMs <= endMs).sort((a, b) => a.dueMs - b.dueMs);
        if (next === undefined) break;
        timers = timers.filter((other) => other !== next);
        nowMs = next.dueMs;
        next.run();
      }
      nowMs = endMs;
    },
  };
}

export function makeFeed(clock: Clock, options: Pick<FeedOptions, 'keep' | 'most' | 'routine' | 'isQuiet'> = {}): Feed {
  return createFeed({ clock, run: 'run-1', title: 'test', source: 'daemon', pack: deflated, ...options });
}

export interface Watch {
  readonly feed: Feed;
  readonly source: XStateSource;
  readonly events: FeedEvent[];
  readonly troubles: unknown[];
  readonly redactor: Redactor;
}

export function watch(clock: Clock, { secrets = [], ...options }: { secrets?: string[] } & Parameters<typeof makeFeed>[1] = {}): Watch {
  const feed = makeFeed(clock, options);
  const redactor = createRedactor(secrets);
  const troubles: unknown[] = [];
  const events: FeedEvent[] = [];
  feed.read(
    (event) => events.push(event),
    () => {},
  );
  const source = createXStateSource({
    feed,
    clock,
    redactor,
    program: { id: 'main', kind: 'native', label: 'test' },
    onTrouble: (error) => troubles.push(error),
  });
  return { feed, source, events, troubles, redactor };
}

/** Starts a machine on `clock`, inspected by the given source. */
export function run<M extends AnyStateMachine>(machine: M, { source }: Watch, clock: Clock) {
  const actor = createActor(machine, {
    id: 'root',
    inspect: source.inspect,
    clock: { setTimeout: (fire: () => void, ms: number) => clock.after(ms, fire), clearTimeout: (end: () => void) => end() },
  } as never);
  actor.subscribe({ error: () => {} });
  actor.start();
  return actor;
}

/** A viewer on a real WebSocket. `messages` holds everything that it has received. */
export interface Viewer {
  readonly socket: WebSocket;
  readonly messages: ServerMessage[];
  /** Resolves with the first message, past or future, that `find` accepts. */
  until<M extends ServerMessage>(find: (message: ServerMessage) => M | undefined | false): Promise<M>;
  close(): Promise<void>;
}

export function openViewer(url: string, headers: Record<string, string> = {}): Promise<Viewer> {
  const socket = new WebSocket(url, { headers });
  const messages: ServerMessage[] = [];
  const waiting: (() => void)[] = [];
  socket.on('message', (data: Buffer) => {
    messages.push(JSON.parse(String(data)) as ServerMessage);
    for (const check of waiting.splice(0)) check();
  });
  const viewer: Viewer = {
    socket,
    messages,
    until: (find) =>
      new Promise((resolve) => {
        let next = 0;
        const check = (): void => {
          for (; next < messages.length; next += 1) {
            const found = find(messages[next] as ServerMessage);
            if (found !== undefined && found !== false) return resolve(found);
          }
          waiting.push(check);
        };
        check();
      }),
    close: () =>
      new Promise((resolve) => {
        if (socket.readyState === socket.CLOSED) return resolve();
        socket.once('close', () => resolve());
        socket.close();
      }),
  };
  return new Promise((resolve, reject) => {
    socket.once('open', () => resolve(viewer));
    socket.once('unexpected-response', (_, response) => reject(new Error(String(response.statusCode))));
    socket.once('error', reject);
  });
}

export const isFrame = (message: ServerMessage): KeyFrame | undefined => (message.type === 'frame' ? message : undefined);

/**
 * Resolves with the first result of `check` other than null, undefined or false. It checks now and after every event, so it cannot miss a
 * transient state.
 */
export function reached<T>(feed: Feed, check: () => T): Promise<NonNullable<T>> {
  return new Promise((resolve) => {
    const tryResolve = (): boolean => {
      const found = check();
      const isFound = found !== null && found !== undefined && found !== false;
      if (isFound) resolve(found);
      return isFound;
    };
    if (tryResolve()) return;
    const stop = feed.read(
      () => {
        if (tryResolve()) stop();
      },
      () => {},
    );
  });
}
