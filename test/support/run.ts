/**
 * Runs the tests: `regent test [suite or file …]`. The run ends with a table of suites and times, what it did not run, and the failed tests.
 *
 * Exit status: 0 all passed, 1 something failed, 2 the arguments are wrong, 3 a resource that they name is unavailable, or 128 plus the
 * number of the signal that stopped the run.
 */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { cacheDirectory } from '../../src/provision/image/image.ts';
import { missingPrivilege } from '../../src/provision/needs/privileges.ts';
import { installationRoot } from '../../src/util/installation.ts';
import { describeError, exitStatusOf } from '../../src/util/output.ts';
import { removeLargeFolder } from '../../src/targets/local/host/mounts.ts';
import { clusterListVariable } from './cluster-name.ts';
import { contractTarget, OptionError } from '../contract/options.ts';
import { selectSteps, stepNames } from './journey-steps.ts';
import { installTestNeeds } from './needs.ts';
import { affectedBy } from './runner/changed.ts';
import { removeClusters } from './runner/clusters.ts';
import { describeOmissions, planRun, type Selection } from './runner/plan.ts';
import { Progress } from './runner/progress.ts';
import { ResumableRun } from './runner/resume.ts';
import type { Step } from './runner/steps.ts';
import { runSteps, type Observer } from './runner/schedule.ts';
import { filesOf, suites, type Tier } from './runner/suites.ts';
import { formatFileTimes, formatSummary } from './runner/summary.ts';
import { findTestFile, suiteOf, neededSuites } from './runner/test-files.ts';
import { usage } from './runner/usage.ts';
import { changedFiles, hashWorkingTree } from './runner/working-tree.ts';
import { simOptions } from '../model/sim/options.ts';

function refuse(message: string, exitCode = 2): never {
  process.stderr.write(`regent test: ${message}\n`);
  process.exit(exitCode);
}

function refuseOption(error: unknown): never {
  if (!(error instanceof OptionError)) throw error;
  return refuse(error.message, error.exitCode);
}

function parse() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        help: { type: 'boolean', short: 'h' },
        all: { type: 'boolean' },
        ci: { type: 'boolean' },
        changed: { type: 'boolean' },
        since: { type: 'string' },
        step: { type: 'string', multiple: true, default: [] },
        restart: { type: 'boolean' },
        verbose: { type: 'boolean' },
        remaining: { type: 'boolean' },
        skip: { type: 'string', multiple: true, default: [] },
        full: { type: 'boolean' },
        kvm: { type: 'boolean' },
        seeds: { type: 'string' },
        from: { type: 'string' },
        seed: { type: 'string' },
        faults: { type: 'string' },
        strikes: { type: 'string' },
        size: { type: 'string' },
        trace: { type: 'boolean' },
        mesos: { type: 'string' },
        'calico-bin': { type: 'string' },
      },
    });
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error));
  }
}

/** The options of sim, as they were given. */
function simArguments(): string[] {
  return Object.entries({ seeds, from, seed, faults, strikes, size })
    .flatMap(([key, value]) => (value === undefined ? [] : [`--${key}`, value]))
    .concat(trace === true ? ['--trace'] : []);
}

const { values: options, positionals } = parse();
if (options.help === true) {
  process.stdout.write(usage);
  process.exit(0);
}
const requested = positionals.filter((name) => suites.has(name));
const files = await Promise.try(() => positionals.filter((name) => !suites.has(name)).map((name) => findTestFile(name))).catch(
  refuseOption,
);
/** The named suites, and those of the named files. */
const involved = [...requested, ...files.map(suiteOf)];
const base = options.since ?? (options.changed === true ? 'main' : undefined);
if (options.full === true || base !== undefined) process.env['REGENT_TEST_FULL'] = '1';
if (options.kvm === true) {
  if (!involved.includes('vm')) refuse('--kvm is an option of vm: regent test vm --kvm.');
  if (!existsSync('/dev/kvm')) refuse('--kvm: this machine has no /dev/kvm.', 3);
  process.env['REGENT_TEST_KVM'] = '1';
}
const mesosFolder = process.env['REGENT_TEST_MESOS'];
if (involved.includes('vm') && mesosFolder !== undefined && !existsSync(`${mesosFolder}/.`))
  refuse(`vm: "${mesosFolder}" is not a folder.`, 3);
if (involved.includes('engines')) {
  const folders = ['REGENT_TEST_MESOS', 'REGENT_TEST_CALICO'].flatMap((variable) => process.env[variable] ?? []);
  if (folders.length === 0) refuse('engines needs REGENT_TEST_MESOS, REGENT_TEST_CALICO or both: the folders of their programs.');
  for (const folder of folders) if (!existsSync(`${folder}/.`)) refuse(`engines: "${folder}" is not a folder.`, 3);
}
if (options.remaining === true && (involved.length > 0 || options.all === true)) refuse('--remaining takes no suite, file or --all.');
if (options.ci === true && (involved.length > 0 || (options.all ?? options.remaining ?? options.full ?? base) !== undefined))
  refuse('--ci is a fixed selection, and takes no suite, file, --all, --remaining, --full or --changed.');
if (options.step.length > 0 && (!involved.includes('journeys') || base !== undefined))
  refuse('--step is an option of journeys, without --changed: regent test journeys --step local/job.');
const unknownStep = options.step.find((name) => selectSteps([name]).length === 0);
if (unknownStep !== undefined) refuse(`unknown step "${unknownStep}"; choose local, servers or one of ${stepNames.join(', ')}.`);
const isFull = process.env['REGENT_TEST_FULL'] === '1';
const isResumable = isFull && involved.length === 0 && base === undefined && options.ci !== true;
if (options.restart === true && !isResumable) refuse('--restart applies only to a run that resumes: regent test --all --full --restart.');
const unknownFile = options.skip.find((file) => ![...suites.values()].some((suite) => filesOf(suite).includes(file)));
if (unknownFile !== undefined)
  refuse(`--skip: "${unknownFile}" is not a test file; expected a path such as test/cluster/rig/routes.test.ts.`);

const { seeds, from, seed, faults, strikes, size, trace } = options;
if ((seeds ?? from ?? seed ?? faults ?? strikes ?? size ?? trace) !== undefined && involved.length > 0 && !requested.includes('sim'))
  refuse('--seeds, --from, --seed, --faults, --strikes, --size and --trace are options of sim: regent test sim --seeds 1000.');
try {
  simOptions(options, process.env);
} catch (error) {
  refuseOption(error);
}
if ((options.mesos ?? options['calico-bin']) !== undefined && !involved.includes('contract'))
  refuse('--mesos and --calico-bin are options of contract: regent test contract --mesos URL.');
const target = await contractTarget({ mesos: options.mesos, calicoBin: options['calico-bin'] }).catch(refuseOption);

function selectTiers(): readonly Tier[] {
  if (options.ci === true) return ['ci'];
  if (options.remaining === true) return ['remaining'];
  // The seeded simulation runs are in the remaining tier, so their options select both.
  return options.all === true || isFull || simArguments().length > 0 ? ['basic', 'remaining'] : ['basic'];
}

function openResumableRun(): ResumableRun {
  const variables = Object.keys(process.env).filter((key) => key.startsWith('REGENT_') && key !== 'REGENT_TEST_LAUNCHER_SECONDS');
  const inputs = [hashWorkingTree(installationRoot), simArguments(), variables.toSorted().map((key) => [key, process.env[key]])];
  return new ResumableRun(join(cacheDirectory(), 'test-runs'), inputs);
}

const resumable = isResumable ? await Promise.try(openResumableRun).catch(refuseOption) : undefined;
if (options.restart === true) resumable?.reset();
const changed = base === undefined ? undefined : await Promise.try(changedFiles, installationRoot, base).catch(refuseOption);
if (changed?.length === 0) refuse(`no file has changed since ${base}; --since COMMIT compares with another commit.`, 0);
const affected = changed && affectedBy(changed);
const passed = resumable?.readPassed() ?? [];
const tiers = selectTiers();
const missing = involved.length === 0 && base === undefined ? missingPrivilege() : null;
// Only the basic tier may pass without a cluster.
if (missing !== null && tiers.some((tier) => tier !== 'basic'))
  refuse(`these tests start clusters, which need ${missing}. \`./regent test\` runs tests that work here.`, 3);
const selection: Selection = {
  named: requested,
  files,
  tiers,
  ...(missing !== null && { missingPrivilege: missing }),
  isFull,
  skipped: options.skip,
  steps: affected?.steps ?? options.step,
  passed,
  ...(affected && { affected }),
};

const reports = resumable?.reports ?? mkdtempSync(join(tmpdir(), 'regent-test-reports-'));
// The contract tests write what they compared into this file, which is printed at the end.
const totals = join(reports, 'contract-totals');
// They share the unpacked node image in this folder.
const scratch = mkdtempSync(join(tmpdir(), 'regent-contract-'));
const clusters = join(reports, 'clusters');
for (const file of [totals, clusters]) writeFileSync(file, '');
process.env[clusterListVariable] = clusters;
const contract = { files: target.files, env: { ...target.env, REGENT_CONTRACT_TOTALS: totals, REGENT_CONTRACT_SCRATCH: scratch } };

const print = (text: string): void => void process.stdout.write(text);
// With the options of sim, the simulator's output is what the user asks for.
const isVerbose = options.verbose === true || (simArguments().length > 0 && involved.length > 0) || seed !== undefined;
const phases = planRun(selection, { reports, isVerbose, contract, simArguments: simArguments() });
const steps = phases.flat();
const installStartedMs = performance.now();
await installTestNeeds(neededSuites(steps)).catch(async (error: unknown) => {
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
if (hasPassed && options.skip.length === 0 && options.remaining !== true) resumable?.reset();
if (!hasPassed && resumable !== undefined) print('\nRepeat the command to run what has not passed yet.\n');

await removeClusters(clusters, log);
await removeLargeFolder(scratch);
if (steps.length === 0 && affected === undefined && passed.length === 0) refuse('no test file found', 1);
process.exitCode = isStopped ? (interruption.signal.reason as number) : hasPassed ? 0 : 1;
