/**
 * Runs the tests: `regent test [suite …]`. A suite is one or two folders under test/; type check and lint belong to `unit`.
 * The run ends with a table of suites and times, and the names of the failed tests.
 *
 * Exit status: 0 all passed, 1 something failed, 2 the arguments are wrong, 3 a resource that they name is unavailable.
 */
import { existsSync, globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeLargeFolder } from '../src/targets/local/mounts.ts';
import { contractTarget, OptionError } from './contract/options.ts';
import { runSteps, type ScheduledStep } from './runner/schedule.ts';
import { reporterOptions } from './runner/steps.ts';
import { formatSummary } from './runner/summary.ts';
import { simOptions } from './sim/options.ts';

const root = join(import.meta.dirname, '..');

interface Suite extends Pick<ScheduledStep, 'mode'> {
  readonly folders: readonly string[];
  /** Files of other suites that run too. */
  readonly borrowed?: readonly string[];
  /** The number of files that run in parallel. */
  readonly concurrency: number;
  /** Files that start no cluster. They run first, three at a time. */
  readonly parallel?: RegExp;
  /** The timeout of one test. */
  readonly timeoutMs: number;
  /** A program that runs after the test files, and gets the options of `sim`. */
  readonly program?: string;
  /** Consecutive suites of one pool run as one step, because the longest file of each would leave the other CPUs idle. */
  readonly pool?: 'installations' | 'computation';
}

/** These tests spend half of their time waiting for timers and other programs. */
const quick = { concurrency: 2 * availableParallelism(), timeoutMs: 120_000, mode: 'alone' } as const;
/** Not in the background, where their downloads would time out and their disk writes would stall a cluster. */
const installing = { concurrency: availableParallelism() + 1, timeoutMs: 30 * 60_000, mode: 'alone', pool: 'installations' } as const;
/** A background test may get no CPU time for as long as the clusters run. */
const cpuBound = { concurrency: availableParallelism(), timeoutMs: 3 * 3_600_000, mode: 'background', pool: 'computation' } as const;
/** One cluster can keep two CPUs busy. Beside a second one, tests that allow no failed request become unreliable. */
const withClusters = { concurrency: 1, timeoutMs: 60 * 60_000, mode: 'shared' } as const;

/** Beside a cluster, its disk writes would stall Docker for seconds: unmounting a dead container's root syncs the file system. */
const buildImages: ScheduledStep = { name: 'images', args: ['test/runner/build-images.ts'], mode: 'alone' };

/** In the order in which they run: the quick ones first. */
const suites = new Map<string, Suite>([
  ['unit', { ...quick, folders: ['unit', 'machines'] }],
  ['scripts', { ...installing, folders: ['scripts'] }],
  ['package', { ...installing, folders: ['package'] }],
  // More containers at once would starve their kernels.
  ['contract', { ...quick, folders: ['contract'], concurrency: availableParallelism() + 1, timeoutMs: 600_000 }],
  // Building its image alone takes longer than the default run can spare.
  ['compat', { folders: ['compat'], concurrency: 1, timeoutMs: 60 * 60_000, mode: 'alone' }],
  ['mutants', { ...quick, folders: ['mutants'], timeoutMs: 900_000 }],
  ['model', { ...cpuBound, folders: ['models'] }],
  ['lab', { ...cpuBound, folders: ['labs'] }],
  ['sim', { ...cpuBound, folders: ['sim'], program: 'sim/run-histories.ts' }],
  // Of the parallel files, only `routes` changes the host's network.
  ['rig', { ...withClusters, folders: ['rig'], parallel: /\/(brick-crash|felix|packet-rules|routes|server-forwarding|share-cache)\.test/ }],
  ['attacks', { ...withClusters, folders: ['attacks'] }],
  ['hosts', { ...withClusters, folders: ['hosts'] }],
  ['browser', { ...withClusters, folders: ['browser'], parallel: /(?<!\/cluster)\.test/, mode: 'alone' }],
  ['soak', { ...withClusters, folders: ['soak'], mode: 'alone' }],
  ['engines', { ...withClusters, folders: ['engines'], borrowed: ['test/hosts/deploy.test.ts'], mode: 'alone' }],
  // Each guest occupies one CPU.
  ['vm', { folders: ['vm'], concurrency: availableParallelism(), timeoutMs: 8 * 3_600_000, mode: 'alone' }],
]);

function isSelected(name: string): boolean {
  if (requested.length > 0) return requested.includes(name);
  return name === 'compat' ? process.env['REGENT_TEST_FULL'] === '1' : !['soak', 'engines', 'vm'].includes(name);
}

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

const checks = Object.entries({
  typecheck: 'tsc --noEmit',
  'typecheck of the page': 'tsc --noEmit -p src/inspector/web',
  lint: 'oxlint --deny-warnings src tools packages test bench',
  'unused code': 'knip --no-progress',
  format: 'oxfmt --check',
}).map(([name, line]): ScheduledStep => ({ name, args: `node_modules/.bin/${line}`.split(' '), mode: 'background' }));

/** The selected suites, with those of one pool merged. */
function selectedSuites(): Map<string, Suite> {
  const selected: { name: string; suite: Suite }[] = [];
  for (const [name, suite] of suites) {
    if (!isSelected(name)) continue;
    const previous = selected.at(-1);
    if (suite.pool !== undefined && previous?.suite.pool === suite.pool)
      selected.splice(-1, 1, {
        name: `${previous.name}+${name}`,
        suite: { ...previous.suite, ...suite, folders: [...previous.suite.folders, ...suite.folders] },
      });
    else selected.push({ name, suite });
  }
  return new Map(selected.map(({ name, suite }) => [name, suite]));
}

function stepsOf(name: string, suite: Suite): ScheduledStep[] {
  const all = globSync(
    suite.folders.map((folder) => `test/${folder}/**/*.test.ts`),
    { cwd: root, exclude: process.env['REGENT_TEST_MESOS'] === undefined ? ['test/vm/mesos.test.ts'] : [] },
  ).toSorted();
  const files = name === 'contract' ? all.filter((file) => target.files.test(file)) : [...all, ...(suite.borrowed ?? [])];
  const steps: ScheduledStep[] = [];
  // `--seed` replays one simulation run, and skips the test files.
  if (options.seed === undefined) {
    const { parallel, other } = Object.groupBy(files, (file) => (suite.parallel?.test(file) === true ? 'parallel' : 'other'));
    if (parallel !== undefined) steps.push(testStep(`${name} (parallel)`, { ...suite, concurrency: 3 }, parallel));
    if (other !== undefined) steps.push(testStep(name, suite, other));
  }
  if (suite.program !== undefined)
    steps.push({ name: 'simulation runs', args: [join('test', suite.program), ...simArguments()], mode: suite.mode });
  return steps;
}

function testStep(name: string, suite: Suite, files: readonly string[]): ScheduledStep {
  const report = join(reports, `${name.match(/\w+/g)?.join('-')}.jsonl`);
  const args = [
    // XState's development build reports errors that its production build ignores.
    '--conditions=development',
    '--test',
    ...reporterOptions(report),
    `--test-concurrency=${suite.concurrency}`,
    `--test-timeout=${suite.timeoutMs}`,
    // A failed test may leave a server that keeps its process alive.
    '--test-force-exit',
    ...files,
  ];
  return { name, mode: suite.mode, report, args, env: environmentOf(name) };
}

function environmentOf(suite: string): Readonly<Record<string, string>> {
  if (suite === 'contract') return { ...target.env, REGENT_CONTRACT_TOTALS: totals, REGENT_CONTRACT_SCRATCH: scratch };
  if (suite === 'engines' || suite === 'compat') return { REGENT_TEST_FULL: '1' };
  // For `unit` alone, the launcher installs no tools.
  return suite === 'unit' && requested.length > 0 ? { REGENT_TEST_SKIP_MISSING: '1' } : {};
}

/** The options of sim, as they were given. */
function simArguments(): string[] {
  return Object.entries({ seeds, from, seed, faults, strikes, size })
    .flatMap(([key, value]) => (value === undefined ? [] : [`--${key}`, value]))
    .concat(trace === true ? ['--trace'] : []);
}

const { values: options, positionals: requested } = parse();
if (options.help === true) {
  process.stdout.write(`Usage: regent test [suite …]

Runs the named suites (default: all except compat, soak, engines and vm). --full adds their slow cases, and
adds compat to the default.

Suites: ${[...suites.keys()].join(', ')}

Options for contract, which compares with recordings of a real Mesos and a real Calico:
  --mesos URL       a running master (with an agent) instead of the embedded one; tests that control its processes
                    are skipped
  --calico-bin DIR  use the Calico programs in this folder instead of the embedded ones

compat uses popular extensions and tools before and after a failover. REGENT_TEST_TOOLS=PATTERN selects some by name.

engines tests the security guarantees, kernels and storage on the Mesos and Calico in the folders that
REGENT_TEST_MESOS and REGENT_TEST_CALICO name. With REGENT_TEST_MESOS, vm also tests that Mesos on cgroup v2.

Options for vm, which boots Debian 12 and 13 under QEMU:
  --kvm           use KVM instead of software emulation

Options for sim:
  --seeds N       number of runs, of ten simulated minutes each (default 200)
  --from S        the first seed (default: from the time, so that every run tries new ones)
  --seed S        one run; without --trace, a failing fault schedule is minimized
  --trace         print that run's event log
  --faults A,B    draw from these faults only
  --strikes N     faults in each of the two rounds (default: 1 to 8 by the seed, in every fifth round up to 30)
  --size N        number of containers (default: 3, 5 or 7 by the seed)

Examples:
  ./regent test unit sim
  ./regent test contract
  ./regent test contract --mesos http://10.0.0.1:5050
  ./regent test contract --calico-bin /opt/cni/bin
  ./regent test sim --seeds 1000
  ./regent test sim --seed 7 --trace --faults kill-leader,freeze-daemon
  ./regent test sim --seeds 100 --size 9 --strikes 40
`);
  process.exit(0);
}
if (options.full === true) process.env['REGENT_TEST_FULL'] = '1';
if (options.kvm === true) {
  if (!requested.includes('vm')) refuse('--kvm is an option of vm: regent test vm --kvm.');
  if (!existsSync('/dev/kvm')) refuse('--kvm: this machine has no /dev/kvm.', 3);
  process.env['REGENT_TEST_KVM'] = '1';
}
const mesosFolder = process.env['REGENT_TEST_MESOS'];
if (requested.includes('vm') && mesosFolder !== undefined && !existsSync(`${mesosFolder}/.`))
  refuse(`vm: "${mesosFolder}" is not a folder.`, 3);
if (requested.includes('engines')) {
  const folders = ['REGENT_TEST_MESOS', 'REGENT_TEST_CALICO'].flatMap((variable) => process.env[variable] ?? []);
  if (folders.length === 0) refuse('engines needs REGENT_TEST_MESOS, REGENT_TEST_CALICO or both: the folders of their programs.');
  for (const folder of folders) if (!existsSync(`${folder}/.`)) refuse(`engines: "${folder}" is not a folder.`, 3);
}
const unknown = requested.find((name) => !suites.has(name));
if (unknown !== undefined) refuse(`unknown suite "${unknown}"; choose from ${[...suites.keys()].join(', ')}, or nothing for all.`);

const { seeds, from, seed, faults, strikes, size, trace } = options;
if ((seeds ?? from ?? seed ?? faults ?? strikes ?? size ?? trace) !== undefined && requested.length > 0 && !requested.includes('sim'))
  refuse('--seeds, --from, --seed, --faults, --strikes, --size and --trace are options of sim: regent test sim --seeds 1000.');
try {
  simOptions(options, process.env);
} catch (error) {
  refuseOption(error);
}
if ((options.mesos ?? options['calico-bin']) !== undefined && !requested.includes('contract'))
  refuse('--mesos and --calico-bin are options of contract: regent test contract --mesos URL.');
const target = await contractTarget({ mesos: options.mesos, calicoBin: options['calico-bin'] }).catch(refuseOption);

const reports = mkdtempSync(join(tmpdir(), 'regent-test-reports-'));
// The contract tests write what they compared into this file, which is printed at the end.
const totals = join(reports, 'contract-totals');
// They share the unpacked node image in this folder.
const scratch = mkdtempSync(join(tmpdir(), 'regent-contract-'));
writeFileSync(totals, '');
const outcomes = await runSteps(
  [
    ...(isSelected('hosts') || isSelected('engines') ? [buildImages] : []),
    ...(isSelected('unit') ? checks : []),
    ...[...selectedSuites()].flatMap(([name, suite]) => stepsOf(name, suite)),
  ],
  (text) => new Promise((resolve) => process.stdout.write(text, resolve)),
);
process.stdout.write(readFileSync(totals, 'utf8'));
await removeLargeFolder(scratch);
if (outcomes.length === 0) refuse('no test file found', 1);
const launcher = { name: 'launcher', ok: true, tookMs: Number(process.env['REGENT_TEST_LAUNCHER_SECONDS'] ?? 0) * 1000, records: [] };
process.stdout.write(`\nThe time of every file is in ${reports}.\n`);
process.stdout.write(formatSummary([launcher, ...outcomes], launcher.tookMs + performance.now()));
process.exitCode = outcomes.every(({ ok }) => ok) ? 0 : 1;
