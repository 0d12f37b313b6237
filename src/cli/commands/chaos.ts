import { RegentError, UsageError } from '../../domain/errors.ts';
import { faultNames, type FaultName } from '../../domain/fault-names.ts';
import type { RoundSummary } from '../../operations/verify/chaos/round.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { printResult, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { withContainerLabels } from '../../domain/containers/container-labels.ts';
import { injectMix, type ChaosRun } from '../../modes/local/chaos/inject.ts';
import { findLocalName, findTarget } from '../../modes/find-target.ts';
import { rehearseOnServers } from '../../operations/misplaced.ts';
import { confirm } from '../confirm.ts';
import { integerOption } from '../integer-option.ts';

type ChaosOptions = Options & { readonly count: string; readonly seed: string; readonly yes?: boolean };

const leftovers = 'Test kernels, and files named verify-*, .verify-* or chaos-* among the notebooks, may remain. You can remove them.';

export async function chaos(options: ChaosOptions, output: Output, [name]: readonly string[]): Promise<number> {
  const fault = [...faultNames, 'mix' as const].find((each) => each === name);
  if (fault === undefined) throw new UsageError(`unknown fault "${name}"`, { next: `Available faults: ${faultNames.join(', ')}, mix.` });
  const run = { count: positiveInteger('count', options.count), seed: positiveInteger('seed', options.seed) };
  exitOnInterrupt(output.err, leftovers);
  if (fault !== 'mix') return repeat(fault, run, options, output);
  return mix({ ...run, cluster: findLocalName(options, 'chaos mix', rehearseOnServers) }, output);
}

async function confirmKill(name: string, kernels: number, count: number, output: Output): Promise<void> {
  const effect =
    `kills the leader of ${name}${count === 1 ? '' : ` ${count} times`}, with its running cells, kernels (now ${kernels}) ` +
    'and files outside /shared';
  if (!process.stdin.isTTY || output.json) throw new UsageError(`kill-leader ${effect}`, { next: 'Confirm that with --yes.' });
  if (!(await confirm(`This ${effect}. Continue?`))) throw new RegentError('REGENT_CANCELLED', 'cancelled: nothing was killed');
}

function positiveInteger(flag: string, text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 1) return integerOption(flag, text, 1, Infinity);
  throw new UsageError(`--${flag}: invalid value "${text}"`, { next: 'Use a positive integer.' });
}

async function repeat(name: FaultName, { count, seed }: Omit<ChaosRun, 'cluster'>, options: ChaosOptions, output: Output): Promise<number> {
  const target = await findTarget(options);
  const rounds = await target.chaos({
    fault: name,
    count,
    seed,
    approve: async (cluster, kernels) => (options.yes === true ? undefined : confirmKill(cluster, kernels, count, output)),
    onProgress: (message) => output.quiet || output.err(`  ${message}\n`),
    onRound: (round, number) => output.quiet || output.err(`${round.ok ? '✓' : '✗'} ${number}/${count} ${describeRound(round)}\n`),
  });
  const ok = rounds.every((round) => round.ok);
  const closed = rounds.flatMap(({ closedAfterElectionMs }) => closedAfterElectionMs ?? []);
  const succeeded = rounds.flatMap(({ successor }) => successor?.afterMs ?? []);
  const median = {
    serviceGapMs: medianOf(rounds.map((round) => round.serviceGapMs)),
    repairedMs: medianOf(rounds.map((round) => round.repairedMs)),
    closedAfterElectionMs: closed.length === 0 ? null : medianOf(closed),
    successorAfterMs: succeeded.length === 0 ? null : medianOf(succeeded),
  };
  const unaskedElections = rounds.reduce((sum, round) => sum + (round.unaskedElections ?? 0), 0);
  const details = [
    closedText(median.closedAfterElectionMs),
    successorText(rounds[0]?.successor?.what, median.successorAfterMs),
    unaskedText(unaskedElections),
  ].join('');
  const times = `median downtime ${median.serviceGapMs} ms, healthy after ${median.repairedMs} ms`;
  const text = `${name}: ${times}${details} (${rounds.length} ${rounds.length === 1 ? 'round' : 'rounds'}, seed ${seed})`;
  printResult(output, { fault: name, seed, ok, median, unaskedElections, rounds }, text);
  return ok ? 0 : 1;
}

async function mix(run: ChaosRun, output: Output): Promise<number> {
  const { count, seed } = run;
  let injected = 0;
  const mixed = await injectMix(run, {
    onFault: (fault) => output.quiet || output.err(`  ${++injected}/${count} ${fault}\n`),
    onProgress: (message) => output.quiet || output.err(`  ${message}\n`),
  });
  if (!output.quiet) for (const reason of mixed.refused) output.err(`  refused a fault: ${reason}\n`);
  const summary = `mix: ${mixed.faults.length} faults, longest downtime ${mixed.serviceGapMs} ms, healthy after ${mixed.repairedMs} ms`;
  const outcome = mixed.ok ? `Nothing was lost: ${mixed.used.join(', ')}.` : mixed.failed.map((sentence) => `✗ ${sentence}`).join('\n');
  printResult(output, { fault: 'mix', seed, ...mixed }, `${summary}\n${outcome}`);
  return mixed.ok ? 0 : 1;
}

function describeRound(round: RoundSummary): string {
  const { did, reason, serviceGapMs, repairedMs, heldLast = [], closedAfterElectionMs = null, successor, failedRequests } = round;
  const { failedBecause = [], unaskedElections = 0 } = round;
  const because = failedBecause.length === 0 ? '' : ` (${failedBecause.join('; ')})`;
  const head =
    withContainerLabels(`${did}${reason === null ? '' : ` (${reason})`}: `, round.hostnames) +
    `downtime ${serviceGapMs} ms, healthy after ${repairedMs} ms${lastText(heldLast)}${closedText(closedAfterElectionMs)}` +
    `${successorText(successor?.what, successor?.afterMs)}${successor?.seen == null ? '' : `, ${successor.seen}`}` +
    `${unaskedText(unaskedElections)}${failedRequests === undefined ? '' : `, ${failedRequests} failed requests${because}`}`;
  return [head, ...round.failed.map((sentence) => `     ${sentence}`)].join('\n');
}

const lastText = ([last]: readonly string[]): string => (last === undefined ? '' : ` (last: ${last})`);

const closedText = (closedAfterElectionMs: number | null): string =>
  closedAfterElectionMs === null ? '' : `, route closed ${closedAfterElectionMs} ms after the election`;

const successorText = (what: string | undefined, afterMs: number | null | undefined): string =>
  what === undefined || afterMs == null ? '' : `, ${what} after ${afterMs} ms`;

const unaskedText = (count: number): string => (count === 0 ? '' : `, ${count} unexpected ${count === 1 ? 'election' : 'elections'}`);

function medianOf(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? (sorted[middle] ?? 0) : Math.round(((sorted[middle - 1] ?? 0) + (sorted[middle] ?? 0)) / 2);
}
