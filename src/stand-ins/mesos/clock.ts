/** Wall-clock time for Mesos messages, with microsecond resolution and strictly increasing within one process. */

/** The longest delay that `setTimeout` supports. */
export const maxTimerMs = 2 ** 31 - 1;

let lastUs = 0;

function nowUs(): number {
  lastUs = Math.max(lastUs + 1, Math.round((performance.timeOrigin + performance.now()) * 1000));
  return lastUs;
}

/** Uses a string, because nanoseconds since the epoch exceed the precision of a JavaScript number. */
export interface TimeInfo {
  readonly nanoseconds: string;
}

export const seconds = (): number => nowUs() / 1e6;
export const timeInfo = (): TimeInfo => ({ nanoseconds: `${nowUs()}000` });
export const secondsOf = ({ nanoseconds }: TimeInfo): number => Number(nanoseconds.slice(0, -3)) / 1e6;
