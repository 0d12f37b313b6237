/** Turns a selection of suites into the steps of a test run. */
import { join } from 'node:path';
import { journeyFileOf, selectSteps, stepNames, stepsVariable } from '../journey-steps.ts';
import type { Affected } from './changed.ts';
import type { ScheduledStep } from './schedule.ts';
import { forceExitOptions, reporterOptions } from './steps.ts';
import { filesOf, suites, type Suite, type Tier } from './suites.ts';

export interface Selection {
  /** Suites to run completely. If there are none, `tiers` applies. */
  readonly named: readonly string[];
  readonly tiers: readonly Tier[];
  readonly isFull: boolean;
  /** Test files to leave out, relative to the checkout. */
  readonly skipped: readonly string[];
  /** Names of journeys or their steps. Default: all. */
  readonly steps?: readonly string[];
  /** Restricts the run to the tests that a change affects. */
  readonly affected?: Affected;
  /** Test files and names of steps that have passed in an earlier attempt. */
  readonly passed?: readonly string[];
}

export interface PlanOptions {
  /** The folder for the steps' reports and logs. */
  readonly reports: string;
  /** Steps write to the runner's output instead of a log. */
  readonly isVerbose: boolean;
  readonly simArguments: readonly string[];
  readonly contract: { readonly files: RegExp; readonly env: Readonly<Record<string, string>> };
}

/** These simulation runs fit into the CPU time that CI's other steps leave. */
const seedsInCi = 50;

/** Each thread of the type checkers infers the statecharts' types again, so one thread needs a fraction of the CPU time. */
const checkerEnvironment = { GOMAXPROCS: '1', GOGC: '400' };

const checks = Object.entries({
  typecheck: 'tsc --noEmit --singleThreaded',
  'typecheck of the page': 'tsc --noEmit -p src/inspector/web',
  lint: 'oxlint --deny-warnings src tools packages test bench',
  'unused code': 'knip --no-progress',
  format: 'oxfmt --check',
}).map(([name, line]): ScheduledStep => ({
  name,
  args: `node_modules/.bin/${line}`.split(' '),
  env: checkerEnvironment,
  mode: 'background',
}));

/** Returns one list of steps for each tier, or a single one for named suites. The lists run one after the other. */
export function planRun(selection: Selection, options: PlanOptions): readonly (readonly ScheduledStep[])[] {
  const tiers = selection.named.length > 0 ? [undefined] : selection.tiers;
  return tiers.map((tier) =>
    planTier(selection, tier, options).map((step) =>
      options.isVerbose ? step : { ...step, log: pathOf(step.name, tier, 'log', options) },
    ),
  );
}

function planTier(selection: Selection, tier: Tier | undefined, options: PlanOptions): readonly ScheduledStep[] {
  const { named, passed = [] } = selection;
  const steps = stepsOf(selection, tier, options);
  const files = steps.flatMap(({ args }) => args.filter((argument) => argument.endsWith('.test.ts')));
  // For other named suites, the launcher has built the node image if they need it.
  const buildsImages = tier !== undefined || named.some((name) => ['hosts', 'engines', 'journeys'].includes(name));
  const images = buildsImages ? imageSteps(files, tier) : [];
  const ownChecks = tier === 'basic' || named.includes('unit') ? checks.filter(({ name }) => !passed.includes(name)) : [];
  if (tier !== 'basic') {
    // A step that runs alone waits for the background steps, so all steps that share the machine with them come first.
    const { alone = [], other = [] } = Object.groupBy(steps, ({ mode }) => (mode === 'alone' ? 'alone' : 'other'));
    return tier === undefined ? [...images, ...ownChecks, ...steps] : [...images, ...other, ...alone];
  }
  // The basic tier is limited by CPU time. The build uses one CPU, so steps that also use one run beside it, and the unit tests follow.
  const {
    browser = [],
    unit = [],
    other = [],
  } = Object.groupBy(steps, ({ name }) => (name === 'browser' || name === 'unit' ? name : 'other'));
  const shared = (step: ScheduledStep): ScheduledStep => ({ ...step, mode: 'shared' });
  return [
    ...images,
    ...ownChecks.map(shared),
    ...other.map((step) => (step.mode === 'alone' ? shared(step) : step)),
    ...[...unit, ...browser].map((step): ScheduledStep => ({ ...shared(step), awaitsBuild: true })),
  ];
}

/** Returns the step that builds what these test files need, if they need anything. */
function imageSteps(files: readonly string[], tier: Tier | undefined): readonly ScheduledStep[] {
  const users = files.filter((file) => !/^test\/(unit|model|scripts)\//.test(file));
  if (users.length === 0) return [];
  const args = ['test/support/runner/build-images.ts', ...users.map((file) => `--for=${file.replace('.test.ts', '')}`)];
  if (tier === 'basic') return [{ name: 'node image', args, mode: 'build' }];
  // Beside a cluster, a build's disk writes would stall Docker for seconds: unmounting a dead container's root syncs the file system.
  return [{ name: 'images', args, mode: tier === undefined ? 'alone' : 'shared' }];
}

/** Describes what a run leaves out, for its summary: one line for each command that runs more. */
export function describeOmissions({ named, tiers, isFull, skipped, steps = [], affected, passed = [] }: Selection): readonly string[] {
  const names = (predicate: (suite: Suite, name: string) => boolean): string =>
    [...suites].flatMap(([name, suite]) => (predicate(suite, name) ? [name] : [])).join(', ');
  const passedFiles = new Set(passed.filter((name) => name.endsWith('.test.ts')));
  const cases = [
    ...skipped.map((file) => `${file}: skipped`),
    ...(selectSteps(steps).length < stepNames.length ? ['The other steps of the journeys: ./regent test journeys'] : []),
    ...(affected === undefined ? [] : ['The tests that the change does not affect']),
    ...(passed.length === 0 ? [] : [`What passed in earlier attempts, including ${passedFiles.size} files: add --restart`]),
    ...(isFull ? [] : ['The slow cases of each suite: add --full']),
  ];
  if (named.length > 0) return [names((_, name) => !named.includes(name)), ...cases];
  const beyondCi = [...suites.values()]
    .filter(({ isOptional }) => isOptional !== true)
    .reduce((count, suite) => count + filesOf(suite, 'remaining').length - filesOf(suite, 'ci').length, 0);
  return [
    ...(tiers.includes('basic') ? [] : ['The basic tier: ./regent test']),
    ...(tiers.some((tier) => tier !== 'basic') ? [] : ["The journeys and CI's other tests: ./regent test --ci"]),
    ...(tiers.includes('remaining') ? [] : [`${beyondCi} files that CI leaves out: ./regent test --all`]),
    ...cases,
    `${names(({ isOptional }, name) => isOptional === true && !(isFull && name === 'compat'))}: ./regent test SUITE`,
  ];
}

function selectSuites({ named, isFull }: Selection): readonly (readonly [string, Suite])[] {
  if (named.length > 0) return [...suites].filter(([name]) => named.includes(name));
  return [...suites].filter(([name, { isOptional }]) => isOptional !== true || (isFull && name === 'compat'));
}

function isSelected(file: string, suite: string, selection: Selection, options: PlanOptions): boolean {
  const { skipped, steps = [], affected, passed = [] } = selection;
  if (skipped.includes(file) || passed.includes(file) || affected?.files.includes(file) === false) return false;
  if (suite === 'journeys') return selectSteps(steps).map(journeyFileOf).includes(file);
  return suite !== 'contract' || options.contract.files.test(file);
}

function stepsOf(selection: Selection, tier: Tier | undefined, options: PlanOptions): readonly ScheduledStep[] {
  const groups: { name: string; suite: Suite; files: readonly string[]; programs: readonly ScheduledStep[] }[] = [];
  for (const [name, suite] of selectSuites(selection)) {
    const files = filesOf(suite, tier).filter((file) => isSelected(file, name, selection, options));
    const programs = programsOf(name, tier, selection, options).filter((step) => selection.passed?.includes(step.name) !== true);
    // `--seed` replays one simulation run, and skips everything else.
    if (name === 'sim' && options.simArguments.includes('--seed')) return programs;
    if (files.length + programs.length === 0) continue;
    const previous = groups.at(-1);
    if (suite.pool !== undefined && previous?.suite.pool === suite.pool)
      groups.splice(-1, 1, {
        name: `${previous.name}+${name}`,
        suite,
        files: [...previous.files, ...files],
        programs: [...previous.programs, ...programs],
      });
    else groups.push({ name, suite, files, programs });
  }
  return groups.flatMap(({ name, suite, files, programs }) => {
    const { parallel, other } = Object.groupBy(files, (file) => (suite.parallel?.test(file) === true ? 'parallel' : 'other'));
    const env = environmentOf(name, tier, selection, options);
    const stepOf = (title: string, concurrency: number, own?: readonly string[]): readonly ScheduledStep[] =>
      own === undefined ? [] : [{ ...testStep({ ...suite, concurrency }, own, pathOf(title, tier, 'jsonl', options)), name: title, env }];
    return [...stepOf(`${name} (parallel)`, 3, parallel), ...stepOf(name, suite.concurrency, other), ...programs];
  });
}

/** Returns a suite's steps that do not use Node's test runner. */
function programsOf(suite: string, tier: Tier | undefined, { affected }: Selection, options: PlanOptions): readonly ScheduledStep[] {
  if (suite === 'python' && tier !== 'ci' && affected?.hasPython !== false) return [pytestStep(tier, options)];
  if (suite !== 'sim' || tier === 'basic' || affected?.files.some((file) => file.startsWith('test/model/sim/')) === false) return [];
  const seeds = tier === 'ci' && options.simArguments.length === 0 ? ['--seeds', String(seedsInCi)] : options.simArguments;
  return [{ name: 'simulation runs', args: ['test/model/sim/run-histories.ts', ...seeds], mode: 'background' }];
}

/** Returns the step of pytest. The slow cases add to the coverage data of the basic tier, so their report covers both. */
function pytestStep(tier: Tier | undefined, options: PlanOptions): ScheduledStep {
  const isSlow = tier === 'remaining';
  const name = isSlow ? 'python (slow)' : 'python';
  const selection = isSlow ? ['-m', 'slow', '--cov-append'] : ['-m', tier === 'basic' ? 'not slow' : ''];
  const args = ['test/support/python/run.ts', '--quiet', '--numprocesses=auto', '--cov', '--cov-report=term:skip-covered', ...selection];
  const report = pathOf(name, tier, 'jsonl', options);
  return {
    name,
    args: [...args, '-p', 'support.runner_report'],
    report,
    env: { REGENT_TEST_REPORT: report, COVERAGE_CORE: 'sysmon' },
    mode: 'alone',
  };
}

function testStep(suite: Suite, files: readonly string[], report: string): Omit<ScheduledStep, 'name'> {
  const args = [
    // XState's development build reports errors that its production build ignores.
    '--conditions=development',
    '--test',
    ...reporterOptions(report),
    `--test-concurrency=${suite.concurrency}`,
    `--test-timeout=${suite.timeoutMs}`,
    ...forceExitOptions,
    ...files,
  ];
  return { mode: suite.mode, report, args };
}

function environmentOf(
  suite: string,
  tier: Tier | undefined,
  { steps = [] }: Selection,
  options: PlanOptions,
): Readonly<Record<string, string>> {
  if (suite === 'contract') return options.contract.env;
  if (suite === 'engines' || suite === 'compat') return { REGENT_TEST_FULL: '1' };
  // The journeys reuse topics of other suites, which run the slow cases themselves.
  if (suite === 'journeys') return { REGENT_TEST_FULL: '', [stepsVariable]: steps.join() };
  // For `unit` alone, the launcher installs no tools.
  return suite === 'unit' && tier === undefined ? { REGENT_TEST_SKIP_MISSING: '1' } : {};
}

function pathOf(step: string, tier: Tier | undefined, extension: string, { reports }: PlanOptions): string {
  return join(reports, `${`${tier ?? ''} ${step}`.match(/\w+/g)?.join('-')}.${extension}`);
}
