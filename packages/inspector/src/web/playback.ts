/** Plays the timeline from the selected moment, at a fraction of real time. Any other move in time pauses it. */
import { session } from './session.ts';
import { spanNow } from './time-span.ts';

export const speeds = [1, 0.25, 0.1, 0.02] as const;
/** Each step rewrites the URL, and browsers allow only about ten such changes a second. */
const stepMs = 120;

let timer: number | undefined;

export const playback = {
  speed: 0.25 as number,

  get isPlaying(): boolean {
    return timer !== undefined;
  },

  setSpeed(speed: number): void {
    playback.speed = speed;
    session.changed();
  },

  /** Plays to the end of the visible range. From outside that range, or from its end, it starts at its beginning. */
  play(): void {
    playback.pause();
    const [fromMs, toMs] = spanNow();
    const endMs = Math.min(toMs, session.store.atMs);
    const { atMs, isLive } = session.moment;
    let cursorMs = isLive || atMs < fromMs || atMs >= endMs ? fromMs : atMs;
    let steppedMs = performance.now();
    timer = window.setInterval(() => {
      if (session.isLive || session.cursor?.atMs !== cursorMs) return playback.pause();
      // A hidden tab's timers are throttled, and it should not skip ahead.
      cursorMs = Math.min(endMs, cursorMs + Math.min(performance.now() - steppedMs, 4 * stepMs) * playback.speed);
      steppedMs = performance.now();
      session.seek(cursorMs);
      if (cursorMs >= endMs) playback.pause();
    }, stepMs);
    session.seek(cursorMs);
  },

  pause(): void {
    clearInterval(timer);
    timer = undefined;
    session.changed();
  },

  toggle(): void {
    if (playback.isPlaying) playback.pause();
    else playback.play();
  },
};
