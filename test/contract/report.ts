/** Reports of the comparisons with recordings: one line per exchange or step, and totals that `regent test` repeats at its end. */
import { appendFileSync } from 'node:fs';

export interface Compared {
  /** The number of recorded values. */
  readonly recorded: number;
  /** How many of them were compared. */
  readonly compared: number;
  readonly differences: readonly string[];
}

/** @param intended describes an intended difference */
export function reportLine(name: string, { recorded, compared, differences }: Compared, intended?: string): void {
  const outcome = differences.length > 0 ? `${differences.length} differ` : intended === undefined ? 'equal' : `equal but for ${intended}`;
  process.stdout.write(`${name}: ${recorded} values recorded, ${compared} compared, ${outcome}\n`);
}

export function reportSkipped(name: string, reason: string): void {
  process.stdout.write(`${name}: skipped, ${reason}\n`);
}

export function reportTotal(line: string): void {
  process.stdout.write(`${line}\n`);
  const file = process.env['REGENT_CONTRACT_TOTALS'];
  if (file !== undefined) appendFileSync(file, `${line}\n`);
}
