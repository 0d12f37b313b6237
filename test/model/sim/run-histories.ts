/**
 * The runner of `./regent test sim`, which executes seeded simulation runs on all cores. It stops at the first failure and prints its seed,
 * the minimized faults and the event log.
 *
 * Exit status: 0 all runs passed, 1 a run failed, 2 invalid arguments.
 */
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { simOptions, type SimOptions } from './options.ts';
import { runHistories } from './pool.ts';
import type { Outcome } from './worker.ts';

const progressEveryMs = 5_000;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string' },
    from: { type: 'string' },
    seed: { type: 'string' },
    faults: { type: 'string' },
    strikes: { type: 'string' },
    size: { type: 'string' },
    trace: { type: 'boolean' },
  },
});
let options: SimOptions;
try {
  options = simOptions(values, process.env);
} catch (error) {
  process.stderr.write(`regent test sim: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(2);
}
const { count, faults: names, strikes, size, isOne, trace } = options;
// The default first seed comes from the clock, so that invocations differ. It is printed for replay.
const from = options.from ?? Math.floor(Date.now() / 1_000) % 1_000_000_000;

const folder = join(process.env['REGENT_CACHE'] ?? join(import.meta.dirname, '../../../.cache'), 'sim');
mkdirSync(folder, { recursive: true });
const recordTo = (seed: number): string => join(folder, `seed-${seed}.inspector.jsonl.gz`);
const drawn = [
  names === undefined ? '' : ` --faults ${names.join()}`,
  strikes === undefined ? '' : ` --strikes ${strikes}`,
  size === undefined ? '' : ` --size ${size}`,
].join('');
const replayCommand = (seed: number): string => `./regent test sim --seed ${seed} --trace${drawn}`;
const log = (line: string): void => void process.stderr.write(`sim: ${line}\n`);

function formatThroughput(outcomes: readonly Outcome[], tookMs: number): string {
  const virtualMs = outcomes.reduce((sum, outcome) => sum + outcome.virtualMs, 0);
  const perSecond = outcomes.length / (tookMs / 1_000);
  return (
    `${perSecond.toFixed(perSecond < 10 ? 1 : 0)} seeds/s, ${(virtualMs / 3_600_000).toFixed(1)} simulated hours, ` +
    `${(virtualMs / tookMs).toFixed(0)} × real time`
  );
}

if (!isOne) log(`${count} runs of ten simulated minutes from seed ${from} on ${Math.min(count, availableParallelism())} cores`);
const beginMs = performance.now();
let loggedMs = beginMs;
const soFar: Outcome[] = [];
const outcomes = await runHistories({
  from,
  count,
  recordTo,
  faults: names,
  strikes,
  size,
  shrink: !trace,
  trace,
  onOutcome: (outcome) => {
    soFar.push(outcome);
    const nowMs = performance.now();
    if (nowMs - loggedMs < progressEveryMs) return;
    loggedMs = nowMs;
    log(`${soFar.length} of ${count}: ${formatThroughput(soFar, nowMs - beginMs)}`);
  },
});

const failure = outcomes.find(({ why }) => why !== null);
if (trace) process.stdout.write(`${outcomes[0]?.story ?? ''}\n`);
if (failure === undefined) {
  log(`${outcomes.length} runs, 0 violations: ${formatThroughput(outcomes, performance.now() - beginMs)}`);
  if (!isOne) log(`again: ./regent test sim --seeds ${count} --from ${from}${drawn}`);
} else {
  if (!trace) {
    process.stdout.write(`${failure.story}\n`);
    log('the minimized faults, whose event log is shown above:');
    for (const { atMs, fault, seed } of failure.strikes) log(`  { atMs: ${atMs}, fault: '${fault}', seed: ${seed} }`);
  }
  log(`seed ${failure.seed}: ${failure.why}`);
  log(`inspect: ./regent inspect ${recordTo(failure.seed)}`);
  log(`full trace: ${replayCommand(failure.seed)}`);
  process.exitCode = 1;
}
