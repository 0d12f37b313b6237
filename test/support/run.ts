/**
 * Runs the tests: `regent test [suite …]`. The run ends with a table of suites and times, what it did not run, and the failed tests.
 *
 * Exit status: 0 all passed, 1 something failed, 2 the arguments are wrong, 3 a resource that they name is unavailable, or 128 plus the
 * number of the signal that stopped the run.
 */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeLargeFolder } from '../../src/targets/local/mounts.ts';
import { clusterListVariable } from './cluster-name.ts';
import { contractTarget, OptionError } from '../contract/options.ts';
import { removeClusters } from './runner/clusters.ts';
import { describeOmissions, planRun, type Selection } from './runner/plan.ts';
import { runSteps } from './runner/schedule.ts';
import { filesOf, suites, type Tier } from './runner/suites.ts';
import { formatSummary } from './runner/summary.ts';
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

const { values: options, positionals: requested } = parse();
if (options.help === true) {
  process.stdout.write(`Usage: regent test [suite …]

Without a suite, runs the basic tier: type checks, lint, the unit, Python and model tests, some simulations, and one real
cluster with JupyterLab in Chromium.

  --all           every suite except compat, soak, engines and vm
  --remaining     what --all adds to the basic tier
  --skip FILE     leave out a test file, given relative to the checkout; repeatable
  --full          also the slow cases; without a suite, it implies --all and adds compat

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
if (unknown !== undefined) refuse(`unknown suite "${unknown}"; choose from ${[...suites.keys()].join(', ')}, or none for the basic tier.`);
if (options.remaining === true && (requested.length > 0 || options.all === true)) refuse('--remaining takes neither a suite nor --all.');
const unknownFile = options.skip.find((file) => ![...suites.values()].some((suite) => filesOf(suite).includes(file)));
if (unknownFile !== undefined)
  refuse(`--skip: "${unknownFile}" is not a test file; expected a path such as test/cluster/rig/routes.test.ts.`);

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

const isFull = process.env['REGENT_TEST_FULL'] === '1';
// The seeded simulation runs are in the remaining tier, so their options select both.
const runsBothTiers = options.all === true || isFull || simArguments().length > 0;
const tiers: readonly Tier[] = options.remaining === true ? ['remaining'] : runsBothTiers ? ['basic', 'remaining'] : ['basic'];
const selection: Selection = { named: requested, tiers, isFull, skipped: options.skip };

const reports = mkdtempSync(join(tmpdir(), 'regent-test-reports-'));
// The contract tests write what they compared into this file, which is printed at the end.
const totals = join(reports, 'contract-totals');
// They share the unpacked node image in this folder.
const scratch = mkdtempSync(join(tmpdir(), 'regent-contract-'));
const clusters = join(reports, 'clusters');
for (const file of [totals, clusters]) writeFileSync(file, '');
process.env[clusterListVariable] = clusters;
const contract = { files: target.files, env: { ...target.env, REGENT_CONTRACT_TOTALS: totals, REGENT_CONTRACT_SCRATCH: scratch } };

const log = (line: string): void => void process.stderr.write(`regent test: ${line}\n`);
const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(signal, () => {
    log('stopping the tests and removing their clusters …');
    interruption.abort(128 + constants.signals[signal]);
  });
// The cleanup must finish even if the terminal or the reader of a pipe is gone.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => interruption.abort(128 + constants.signals.SIGPIPE));

const outcomes = await runSteps(
  planRun(selection, { reports, contract, simArguments: simArguments() }),
  (text) => new Promise((resolve) => process.stdout.write(text, resolve)),
  interruption.signal,
);
await removeClusters(clusters, log);
await removeLargeFolder(scratch);
if (interruption.signal.aborted) process.exit(interruption.signal.reason as number);
if (outcomes.length === 0) refuse('no test file found', 1);
process.stdout.write(readFileSync(totals, 'utf8'));
const launcher = { name: 'launcher', ok: true, tookMs: Number(process.env['REGENT_TEST_LAUNCHER_SECONDS'] ?? 0) * 1000, records: [] };
process.stdout.write(`\nThe time of every file is in ${reports}.\n`);
process.stdout.write(formatSummary([launcher, ...outcomes], launcher.tookMs + performance.now(), describeOmissions(selection)));
process.exitCode = outcomes.every(({ ok }) => ok) ? 0 : 1;
