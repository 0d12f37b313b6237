import { UsageError } from '../../domain/errors.ts';
import { faultNames, type FaultName } from '../../domain/fault-names.ts';
import { playMix } from '../../verify/chaos/mix.ts';
import type { Round } from '../../verify/chaos/round.ts';
import { withLock } from '../../util/lock.ts';
import { openRigWorld } from '../../targets/local/chaos/world.ts';
import type { Output } from '../../util/output.ts';
import { generator, openRounds } from '../../targets/local/chaos/rounds.ts';

export async function chaos(name: string, options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const known = faultNames.find((each) => each === name);
  if (name === 'mix') return mix(options, output);
  if (known === undefined) throw new UsageError(`unknown fault "${name}"`, { next: `Available faults: ${faultNames.join(', ')}, mix.` });
  const count = wholeNumber(options['count'], 'count');
  const seed = wholeNumber(options['seed'], 'seed');
  const cluster = String(options['name']);
  // Concurrent runs would attribute each other's faults to themselves, so take a lock.
  const rounds = await withLock(`the faults of ${cluster}`, 0, () => playAll(cluster, known, { count, seed, output }));
  const ok = rounds.every((round) => round.ok);
  const closed = rounds.flatMap(({ closedAfterElectionMs }) => closedAfterElectionMs ?? []);
  const succeeded = rounds.flatMap(({ successor }) => successor?.afterMs ?? []);
  const median = {
    serviceGapMs: medianOf(rounds.map((round) => round.serviceGapMs)),
    repairedMs: medianOf(rounds.map((round) => round.repairedMs)),
    closedAfterElectionMs: closed.length === 0 ? null : medianOf(closed),
    successorAfterMs: succeeded.length === 0 ? null : medianOf(succeeded),
  };
  const unaskedElections = rounds.reduce((sum, round) => sum + round.unaskedElections, 0);
  if (output.json) output.out(`${JSON.stringify({ fault: name, seed, ok, median, unaskedElections, rounds })}\n`);
  else
    output.out(
      `${name}: median downtime ${median.serviceGapMs} ms, healthy after ${median.repairedMs} ` +
        `ms${closedText(median.closedAfterElectionMs)}` +
        `${successorText(rounds[0]?.successor?.what, median.successorAfterMs)}${unaskedText(unaskedElections)} (${rounds.length} rounds, ` +
        `seed ${seed})\n`,
    );
  return ok ? 0 : 1;
}

async function mix(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const count = wholeNumber(options['count'], 'count');
  const seed = wholeNumber(options['seed'], 'seed');
  const cluster = String(options['name']);
  const mixed = await withLock(`the faults of ${cluster}`, 0, async () => {
    const world = await openRigWorld(cluster);
    let injected = 0;
    const report = (did: string): void => {
      injected += 1;
      if (!output.quiet) output.err(`  ${injected}/${count} ${did}\n`);
    };
    try {
      return await playMix(world, count, generator(seed), report);
    } finally {
      await world.close();
    }
  });
  if (output.json) output.out(`${JSON.stringify({ fault: 'mix', seed, ...mixed })}\n`);
  else
    output.out(
      [
        `mix: ${mixed.faults.length} faults, longest downtime ${mixed.serviceGapMs} ms, healthy after ${mixed.repairedMs} ms`,
        mixed.ok ? `Nothing was lost: ${mixed.used.join(', ')}.` : mixed.failed.map((sentence) => `✗ ${sentence}`).join('\n'),
        '',
      ].join('\n'),
    );
  return mixed.ok ? 0 : 1;
}

async function playAll(
  cluster: string,
  fault: FaultName,
  { count, seed, output }: { count: number; seed: number; output: Output },
): Promise<readonly Round[]> {
  const rounds = await openRounds(cluster, seed, (sentence) => output.quiet || output.err(`  ${sentence}\n`));
  const played: Round[] = [];
  try {
    while (played.length < count) {
      const round = await rounds.next(fault);
      played.push(round);
      if (!output.quiet) output.err(`${round.ok ? '✓' : '✗'} ${played.length}/${count} ${describeRound(round)}\n`);
      // Stop after a failure: further rounds on a broken cluster would be meaningless.
      if (!round.ok) break;
    }
    return played;
  } finally {
    await rounds.close();
  }
}

function describeRound(round: Round): string {
  const {
    did,
    reason,
    serviceGapMs,
    repairedMs,
    heldLast,
    closedAfterElectionMs,
    successor,
    unaskedElections,
    failedRequests,
    failedBecause,
    failed,
  } = round;
  const because = failedBecause.length === 0 ? '' : ` (${failedBecause.join('; ')})`;
  const head =
    `${did}${reason === null ? '' : ` (${reason})`}: ` +
    `downtime ${serviceGapMs} ms, healthy after ${repairedMs} ms${lastText(heldLast)}${closedText(closedAfterElectionMs)}` +
    `${successorText(successor?.what, successor?.afterMs)}${successor?.seen == null ? '' : `, ${successor.seen}`}` +
    `${unaskedText(unaskedElections)}, ${failedRequests} failed requests${because}`;
  return [head, ...failed.map((sentence) => `     ${sentence}`)].join('\n');
}

const lastText = ([last]: readonly string[]): string => (last === undefined ? '' : ` (last: ${last})`);

const closedText = (closedAfterElectionMs: number | null): string =>
  closedAfterElectionMs === null ? '' : `, closed ${closedAfterElectionMs} ms after the election`;

const successorText = (what: string | undefined, afterMs: number | null | undefined): string =>
  what === undefined || afterMs == null ? '' : `, ${what} after ${afterMs} ms`;

const unaskedText = (count: number): string => (count === 0 ? '' : `, ${count} unexpected ${count === 1 ? 'election' : 'elections'}`);

function wholeNumber(value: unknown, flag: string): number {
  const text = String(value);
  if (!/^\d+$/.test(text) || Number(text) < 1)
    throw new UsageError(`--${flag}: invalid value "${text}"`, { next: 'Use a positive integer.' });
  return Number(text);
}

function medianOf(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? (sorted[middle] ?? 0) : Math.round(((sorted[middle - 1] ?? 0) + (sorted[middle] ?? 0)) / 2);
}
