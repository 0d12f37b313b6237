/**
 * Runs the tests: `regent test [suite or file …]`. The run ends with a table of suites and times, what it did not run, and the failed tests.
 *
 * Exit status: 0 all passed, 1 something failed, 2 the arguments are wrong, 3 a resource that they name is unavailable, or 128 plus the
 * number of the signal that stopped the run.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { cacheDirectory } from '../../src/host/image/image.ts';
import { missingPrivilege } from '../../src/host/needs/privileges.ts';
import { installationRoot } from '../../src/util/installation.ts';
import { describeError, exitStatusOf } from '../../src/util/output.ts';
import { removeLargeFolder } from '../../src/modes/local/host/mounts.ts';
import { clusterListVariable } from './cluster-name.ts';
import { contractTarget, OptionError } from '../contract/options.ts';
import { installTestNeeds } from './needs.ts';
import { affectedBy } from './runner/changed.ts';
import { removeClusters } from './runner/clusters.ts';
import { readOptions } from './runner/options.ts';
import { needsOf, planRun } from './runner/plan.ts';
import { Progress } from './runner/progress.ts';
import { ResumableRun } from './runner/resume.ts';
import type { Step } from './runner/steps.ts';
import { runSteps, type Observer } from './runner/schedule.ts';
import { describeOmissions, type Selection } from './runner/selection.ts';
import { formatFileTimes, formatSummary } from './runner/summary.ts';
import { usage } from './runner/usage.ts';
import { changedFiles, hashWorkingTree } from './runner/working-tree.ts';

function refuse(message: string, exitCode = 2): never {
  process.stderr.write(`regent test: ${message}\n`);
  process.exit(exitCode);
}

function refuseOption(error: unknown): never {
  if (error instanceof OptionError) return refuse(error.message, error.exitCode);
  if (error instanceof Error && 'code' in error && String(error.code).startsWith('ERR_PARSE_ARGS')) return refuse(error.message);
  throw error;
}

const print = (text: string): void => void process.stdout.write(text);

const options = await Promise.try(readOptions, process.argv.slice(2), process.env).catch(refuseOption);
if (options.help) {
  print(usage);
  process.exit(0);
}
const { base, simArguments } = options;
const isNamed = options.selection.phases.includes('named');
if (options.selection.isFull) process.env['REGENT_TEST_FULL'] = '1';
if (options.kvm) process.env['REGENT_TEST_KVM'] = '1';
const target = await contractTarget({ mesos: options.mesos, calicoBin: options['calico-bin'] }).catch(refuseOption);

function openResumableRun(): ResumableRun {
  const variables = Object.keys(process.env).filter((key) => key.startsWith('REGENT_') && key !== 'REGENT_TEST_LAUNCHER_SECONDS');
  const inputs = [hashWorkingTree(installationRoot), simArguments, variables.toSorted().map((key) => [key, process.env[key]])];
  return new ResumableRun(join(cacheDirectory(), 'test-runs'), inputs);
}

const resumable = options.isResumable ? await Promise.try(openResumableRun).catch(refuseOption) : undefined;
if (options.restart && !options.list) resumable?.reset();
const changed = base === undefined ? undefined : await Promise.try(changedFiles, installationRoot, base).catch(refuseOption);
if (changed?.length === 0) refuse(`no file has changed since ${base}; --since COMMIT compares with another commit.`, 0);
const affected = changed && affectedBy(changed);
const passed = options.restart ? [] : (resumable?.readPassed() ?? []);
const missing = isNamed || base !== undefined || options.list ? null : missingPrivilege();
// Only the basic tier may pass without a cluster.
if (missing !== null && options.selection.phases.some((phase) => phase !== 'basic'))
  refuse(`these tests start clusters, which need ${missing}. \`./regent test\` runs tests that work here.`, 3);
const selection: Selection = {
  ...options.selection,
  ...(affected && { affected: affected.files, steps: affected.steps }),
  missingPrivilege: missing ?? undefined,
  contractFiles: target.files,
  passed,
};
if (options.list) {
  const lines = planRun(selection, { reports: '', simArguments })
    .flat()
    .flatMap(({ name, files }) => files?.map(({ path }) => `${name}: ${path}\n`) ?? `${name}\n`);
  await new Promise((resolve) => process.stdout.on('error', resolve).write(lines.join(''), resolve));
  process.exit(0);
}

const reports = resumable?.reports ?? mkdtempSync(join(tmpdir(), 'regent-test-reports-'));
// The contract tests write what they compared into this file, which is printed at the end.
const totals = join(reports, 'contract-totals');
// They share the unpacked node image in this folder.
const scratch = mkdtempSync(join(tmpdir(), 'regent-contract-'));
const clusters = join(reports, 'clusters');
for (const file of [totals, clusters]) writeFileSync(file, '');
process.env[clusterListVariable] = clusters;
const contractEnv = { ...target.env, REGENT_CONTRACT_TOTALS: totals, REGENT_CONTRACT_SCRATCH: scratch };

// With the options of sim, the simulator's output is what the user asks for.
const isVerbose = options.verbose || (simArguments.length > 0 && isNamed) || options.seed !== undefined;
const phases = planRun(selection, { reports, isVerbose, contractEnv, simArguments });
const steps = phases.flat();
const installStartedMs = performance.now();
await installTestNeeds(needsOf(steps)).catch(async (error: unknown) => {
  process.stderr.write(describeError(error));
  await removeLargeFolder(scratch);
  process.exit(exitStatusOf(error));
});
const installMs = performance.now() - installStartedMs;

const log = (line: string): void => void process.stderr.write(`regent test: ${line}\n`);
const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => {
    log('stopping the tests and removing their clusters …');
    interruption.abort(128 + constants.signals[signal]);
  });
// The cleanup must finish even if the terminal or the reader of a pipe is gone.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => interruption.abort(128 + constants.signals.SIGPIPE));

if (passed.length > 0) print('Resuming: what passed in earlier attempts is left out.\n');
if (missing !== null) print(`Skipping the real cluster, because it needs ${missing}.\n`);
print(`The logs are in ${reports}.\n`);

const unstarted = new Set<Step>(steps);
const progress = new Progress(steps.length, print);
const observer: Observer = {
  onStart(step) {
    unstarted.delete(step);
    progress.onStart(step);
  },
  onEnd(step, outcome) {
    resumable?.record(outcome);
    progress.onEnd(step, outcome);
  },
};
const outcomes = await runSteps(phases, observer, interruption.signal).finally(() => progress[Symbol.dispose]());
const isStopped = interruption.signal.aborted;
const hasPassed = !isStopped && outcomes.every(({ result }) => result === 'ok');

// The summary precedes the cleanup, which takes longer than a supervisor may wait after its signal.
const times = join(reports, 'times.txt');
writeFileSync(times, `${formatFileTimes(outcomes).join('\n')}\n`);
print(`${readFileSync(totals, 'utf8')}\nThe time of every file is in ${times}.\n`);
const launcherMs = Number(process.env['REGENT_TEST_LAUNCHER_SECONDS'] ?? 0) * 1000;
print(
  formatSummary(
    [{ name: 'installation', result: 'ok', tookMs: launcherMs + installMs, records: [] }, ...outcomes],
    { result: isStopped ? 'stopped' : hasPassed ? 'ok' : 'FAILED', tookMs: launcherMs + performance.now() },
    [...(unstarted.size > 0 ? [`Not started: ${[...unstarted].map(({ name }) => name).join(', ')}`] : []), ...describeOmissions(selection)],
  ),
);
// After a partial run, the results stay for the rest.
if (hasPassed && options.skip === undefined && !options.remaining) resumable?.reset();
if (!hasPassed && resumable !== undefined) print('\nRepeat the command to run what has not passed yet.\n');

await removeClusters(clusters, log);
await removeLargeFolder(scratch);
if (steps.length === 0 && affected === undefined && passed.length === 0) refuse('no test file found', 1);
process.exitCode = isStopped ? (interruption.signal.reason as number) : hasPassed ? 0 : 1;
