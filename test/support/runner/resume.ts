/** Keeps the reports of a full run until all of it has passed, so that the next attempt runs only the rest. */
import { hash } from 'node:crypto';
import { appendFileSync, globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestRecord } from './reporter.ts';
import { readReport, type Outcome } from './steps.ts';

export class ResumableRun {
  /** The folder for the reports and logs of this attempt. */
  readonly reports: string;
  readonly #folder: string;

  /** @param inputs everything that the results depend on; attempts with other inputs do not count */
  constructor(parent: string, inputs: unknown) {
    this.#folder = join(parent, hash('sha256', JSON.stringify(inputs)).slice(0, 12));
    mkdirSync(this.#folder, { recursive: true });
    this.reports = mkdtempSync(join(this.#folder, 'attempt-'));
  }

  /** Returns the test files and the names of the steps that have passed. Files are reported as they end, so this survives a kill. */
  readPassed(): readonly string[] {
    return this.#reportFiles()
      .flatMap(readReport)
      .flatMap((record) => ('ok' in record && record.ok ? [record.kind === 'file' ? record.file : record.name] : []));
  }

  record({ name, result, tookMs }: Outcome): void {
    const record: TestRecord = { kind: 'step', name, ok: result === 'ok', tookMs };
    appendFileSync(join(this.reports, 'steps.jsonl'), `${JSON.stringify(record)}\n`);
  }

  /** Deletes the results of all attempts, and keeps their logs. */
  reset(): void {
    for (const file of this.#reportFiles()) rmSync(file);
  }

  #reportFiles(): readonly string[] {
    return globSync('*/*.jsonl', { cwd: this.#folder }).map((file) => join(this.#folder, file));
  }
}
