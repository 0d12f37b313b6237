/** Estimates the ratio of two systems from rounds in which both were measured. */
import assert from 'node:assert/strict';
import { median } from './median.ts';

export interface Ratio {
  /** The median of the rounds' ratios. */
  readonly value: number;
  readonly low: number;
  readonly high: number;
  /** The probability that such an interval contains the true median. It is at least 0.95 from six rounds on. */
  readonly confidence: number;
}

const wantedConfidence = 0.95;

/**
 * Divides each sample by the baseline's sample of the same round, which cancels slow changes in the machine's speed. The interval is that
 * of the sign test, which assumes no distribution: it omits as many ratios at both ends as the wanted confidence allows.
 */
export function ratioOf(samples: readonly number[], baseline: readonly number[]): Ratio {
  const count = samples.length;
  assert.ok(count > 0 && count === baseline.length, 'both sides need a sample in every round');
  const ratios = samples.map((sample, round) => sample / (baseline[round] ?? NaN)).toSorted((a, b) => a - b);
  assert.ok(
    ratios.every((ratio) => ratio > 0 && Number.isFinite(ratio)),
    `a sample is not a positive number: ${samples.join(' ')} against ${baseline.join(' ')}`,
  );
  let omitted = 0;
  while (coverage(count, omitted + 1) >= wantedConfidence) omitted += 1;
  return { value: median(ratios), low: ratios[omitted] ?? NaN, high: ratios.at(-1 - omitted) ?? NaN, confidence: coverage(count, omitted) };
}

/** Returns the binomial probability that more than `omitted` of `count` samples lie on each side of the true median. */
function coverage(count: number, omitted: number): number {
  let logProbability = -count * Math.LN2;
  let tail = 0;
  for (let k = 0; k <= omitted; k += 1) {
    tail += Math.exp(logProbability);
    logProbability += Math.log((count - k) / (k + 1));
  }
  return 1 - 2 * tail;
}

/** Formats a ratio as `1.02 (0.97–1.08)`, and adds the confidence if there were too few rounds. */
export function describeRatio({ value, low, high, confidence }: Ratio): string {
  const warning = confidence < wantedConfidence ? `, only ${Math.round(100 * confidence)} % confidence` : '';
  return `${value.toFixed(2)} (${low.toFixed(2)}–${high.toFixed(2)}${warning})`;
}
