/** Prints the progress of a test run: finished steps, failures as they happen, and what is running if nothing else has been printed. */
import { tryRead } from '../../../src/util/files.ts';
import type { Observer } from './schedule.ts';
import { readReport, type Outcome, type Step } from './steps.ts';
import { formatCounts, formatTime } from './summary.ts';

const pollMs = 2_000;
const maxSilenceMs = 60_000;
const maxFailureLines = 10;
const logTailLines = 30;

export class Progress implements Observer, Disposable {
  readonly #stepCount: number;
  readonly #write: (text: string) => void;
  /** The running steps, each with the number of its records that have been read. */
  readonly #running = new Map<Step, number>();
  readonly #timer = setInterval(() => this.#poll(), pollMs);
  #endedCount = 0;
  #failureCount = 0;
  #printedAtMs = -Infinity;

  constructor(stepCount: number, write: (text: string) => void) {
    this.#stepCount = stepCount;
    this.#write = write;
  }

  onStart(step: Step): void {
    this.#running.set(step, 0);
    if (step.log === undefined) this.#write(`\n== ${step.name}\n`);
  }

  onEnd(step: Step, { name, result, tookMs, records }: Outcome): void {
    if (result !== 'stopped') this.#printNewRecords(step);
    this.#running.delete(step);
    this.#endedCount += 1;
    const details = [`${result} after ${formatTime(tookMs)}`, formatCounts(records)].filter(Boolean).join(', ');
    this.#print(`[${this.#endedCount}/${this.#stepCount}] ${name}: ${details}`);
    if (result !== 'FAILED' || step.log === undefined) return;
    const tail = (tryRead(step.log) ?? '').trimEnd().split('\n').slice(-logTailLines);
    this.#write(`The end of ${step.log}:\n${tail.map((line) => `  | ${line}\n`).join('')}`);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #poll(): void {
    const steps = [...this.#running.keys()];
    for (const step of steps) this.#printNewRecords(step);
    if (steps.length > 0 && performance.now() - this.#printedAtMs >= maxSilenceMs)
      this.#print(`running ${steps.map(describe).join(', ')} …`);
  }

  #printNewRecords(step: Step): void {
    const records = readReport(step.report);
    for (const record of records.slice(this.#running.get(step))) {
      if (record.kind === 'step') this.#print(`  ${record.name}: ${record.ok ? 'ok' : 'FAILED'} after ${formatTime(record.tookMs)}`);
      if (record.kind !== 'failure') continue;
      this.#failureCount += 1;
      if (this.#failureCount <= maxFailureLines) this.#print(`  FAILED ${record.file}:${record.line}  ${record.name}`);
    }
    this.#running.set(step, records.length);
  }

  #print(line: string): void {
    this.#printedAtMs = performance.now();
    this.#write(`${formatTime(this.#printedAtMs).padStart(6)}  ${line}\n`);
  }
}

function describe({ name, report }: Step): string {
  const counts = formatCounts(readReport(report));
  return counts === '' ? name : `${name} (${counts})`;
}
