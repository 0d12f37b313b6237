/**
 * Timeouts for tests. A timeout is given for an idle machine, and is extended when processes stall on CPU or disk, so that a loaded machine
 * does not fail a correct test.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';

/** The fraction of stall time that is added to a timeout. At 1, a timeout would never expire on a saturated machine. */
const stallCredit = 0.75;
/** The unit of CPU times in /proc/stat (proc(5), USER_HZ). */
const msPerTick = 10;

/** Cumulative stall times since boot. */
export interface StallTimes {
  /** Time in which some process waited for a CPU, or for I/O (Linux pressure stall information). */
  readonly cpuMs: number;
  readonly ioMs: number;
  /** Steal time per CPU: this virtual machine waited for its hypervisor. */
  readonly hostMs: number;
}

export class Deadline {
  readonly #withinMs: number;
  readonly #startMs = performance.now();
  readonly #read: () => StallTimes;
  readonly #before: StallTimes;

  /** @param withinMs the timeout on an idle machine */
  constructor(withinMs: number, read: () => StallTimes = readStallTimes) {
    this.#withinMs = withinMs;
    this.#read = read;
    this.#before = read();
  }

  /** The timeout, extended by the stalls since this deadline was created. */
  get allowedMs(): number {
    const [now, before] = [this.#read(), this.#before];
    // The kinds of stall overlap in time, so take the largest and not the sum.
    return this.#withinMs + stallCredit * Math.max(now.cpuMs - before.cpuMs, now.ioMs - before.ioMs, now.hostMs - before.hostMs);
  }

  get leftMs(): number {
    const passedMs = performance.now() - this.#startMs;
    // Avoid reading /proc until the base timeout has passed.
    return passedMs < this.#withinMs ? this.#withinMs - passedMs : this.allowedMs - passedMs;
  }

  get isOver(): boolean {
    return this.leftMs <= 0;
  }
}

/** Polls until `probe` returns something other than null, undefined or false. The timeout error names `what`. */
export async function until<T>(what: string, probe: () => T | Promise<T>, withinMs = 20_000, everyMs = 5): Promise<NonNullable<T>> {
  const deadline = new Deadline(withinMs);
  for (;;) {
    const found = await probe();
    if (found !== null && found !== undefined && found !== false) return found as NonNullable<T>;
    if (deadline.isOver) throw new Error(`not within ${withinMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}

export async function within<T>(what: string, promise: Promise<T>, withinMs = 20_000): Promise<T> {
  const deadline = new Deadline(withinMs);
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const check = (): void => {
      if (deadline.isOver) reject(new Error(`not within ${withinMs} ms: ${what}`));
      else timer = setTimeout(check, Math.ceil(deadline.leftMs));
    };
    check();
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}

function readStallTimes(): StallTimes {
  const pressureMs = (of: string): number => Number(/^some .*total=(\d+)/.exec(read(`/proc/pressure/${of}`))?.[1] ?? 0) / 1_000;
  const stolen = Number(/^cpu +(?:\d+ ){7}(\d+)/.exec(read('/proc/stat'))?.[1] ?? 0);
  return { cpuMs: pressureMs('cpu'), ioMs: pressureMs('io'), hostMs: (stolen * msPerTick) / availableParallelism() };
}

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // Without this file there is no stall time, and timeouts are not extended.
    return '';
  }
}

/** Options for `runCell`. Kernels have the lowest priority, so they start slowly beside other tests. */
export const longCellTimeout = { timeoutMs: 120_000 };
