/** Turns a selection of suites into the steps of a test run. */
import { join } from 'node:path';
import { installationRoot } from '../../../src/util/installation.ts';
import { journeyFileOf, selectSteps, stepNames, stepsInCi, stepsVariable } from '../journey-steps.ts';
import type { Affected } from './changed.ts';
import { pytestStep } from './pytest-step.ts';
import { longestRegressions, pythonRegressions, regressions } from './regressions.ts';
import type { ScheduledStep } from './schedule.ts';
import { forceExitOptions, reporterOptions } from './steps.ts';
import { filesOf, suites, type Suite, type Tier } from './suites.ts';
import { testFilesOf } from './test-files.ts';

export interface Selection {
  /** Suites to run completely. If there are neither suites nor files, `tiers` applies. */
  readonly named: readonly string[];
  /** Test files to run, relative to the checkout. */
  readonly files?: readonly string[];
  /** What a cluster needs and this process lacks. The basic tier then leaves its cluster out. */
  readonly missingPrivilege?: string;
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

/** The simulator's options, unless the user gives any. CI's runs fit into the CPU time that its other steps leave. */
const defaultSeeds = { basic: ['--seeds', '4', '--from', '1'], ci: ['--seeds', '50'], remaining: [] } as const;

const hasNames = ({ named, files = [] }: Selection): boolean => named.length + files.length > 0;
const needsImage = (file: string): boolean => !/^test\/(unit|model|scripts)\//.test(file);

/** On its own, the basic tier has a sample of the models, simulations and Python tests. A later tier of the same run has all of them. */
const isSampling = ({ tiers }: Selection, tier: Tier | undefined): boolean => tier === 'basic' && tiers.length === 1;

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
  const tiers = hasNames(selection) ? [undefined] : selection.tiers;
  return tiers.map((tier) =>
    planTier(selection, tier, options).map((step) =>
      options.isVerbose ? step : { ...step, log: pathOf(step.name, tier, 'log', options) },
    ),
  );
}

function planTier(selection: Selection, tier: Tier | undefined, options: PlanOptions): readonly ScheduledStep[] {
  const { named, passed = [] } = selection;
  const steps = [...stepsOf(selection, tier, options), ...regressionSteps(selection, tier, options)];
  const images = imageSteps(testFilesOf(steps), tier);
  const hasChecks = tier === undefined ? named.includes('unit') : tier !== 'basic';
  const ownChecks = hasChecks ? checks.filter(({ name }) => !passed.includes(name)) : [];
  if (tier === undefined) return [...images, ...ownChecks, ...steps];

  // A build uses one CPU, so steps that also use one run beside it. A cluster must wait for it: the build's disk writes would stall Docker
  // for seconds, because unmounting a dead container's root syncs the file system. A step that runs alone waits for the background steps,
  // so all steps that share the machine with them come first.
  const {
    besideBuild = [],
    background = [],
    shared = [],
    alone = [],
  } = Object.groupBy(steps, ({ name, mode }) => {
    if (name.startsWith('python') || name === 'scripts') return 'besideBuild';
    return name === 'unit' || name === 'browser' ? 'shared' : mode;
  });
  const share = (step: ScheduledStep): ScheduledStep => ({ ...step, mode: 'shared' });
  return [
    ...images,
    ...[...ownChecks, ...besideBuild].map(share),
    // A user waits for the basic tier, and on a busy machine a step at idle priority would hardly advance.
    ...(tier === 'basic' ? background.map(share) : background),
    ...[...shared.map(share), ...alone].map((step): ScheduledStep => ({ ...step, awaitsBuild: true })),
  ];
}

/** Returns the step that builds what these test files need, if they need anything. */
function imageSteps(files: readonly string[], tier: Tier | undefined): readonly ScheduledStep[] {
  const users = files.filter(needsImage);
  if (users.length === 0) return [];
  // For other named tests, the node image is installed before the run, if they need it.
  if (tier === undefined && !files.some((file) => /\/(servers\/hosts|journey)\//.test(file))) return [];
  const args = ['test/support/runner/build-images.ts', ...users.map((file) => `--for=${file.replace('.test.ts', '')}`)];
  return [{ name: tier === 'basic' ? 'node image' : 'images', args, mode: tier === undefined ? 'alone' : 'build' }];
}

/** The remaining tier has all tests of CI, so it also runs the regressions of the suites that it leaves out. */
function regressionSteps(selection: Selection, tier: Tier | undefined, options: PlanOptions): readonly ScheduledStep[] {
  if (tier !== 'ci' && tier !== 'remaining') return [];
  const complete = tier === 'ci' ? [] : selectSuites(selection).flatMap(([, suite]) => filesOf(suite));
  const files = [...regressions.keys()].filter((file) => !selection.skipped.includes(file) && !complete.includes(file));
  if (files.length === 0) return [];
  const patterns = [...regressions.values()].flat().map((title) => `--test-name-pattern=^${RegExp.escape(title)}`);
  // Node sorts the files by their paths, so absolute ones come first.
  const paths = files.map((file) => (longestRegressions.test(file) ? join(installationRoot, file) : file));
  const name = 'regressions';
  const limits = { concurrency: 3, timeoutMs: 900_000, mode: 'shared' } as const;
  return [{ ...testStep(limits, [...patterns, ...paths], pathOf(name, tier, 'jsonl', options)), name, env: options.contract.env }];
}

/** Describes what a run leaves out, for its summary: one line for each command that runs more. */
export function describeOmissions(selection: Selection): readonly string[] {
  const { named, files = [], missingPrivilege, tiers, isFull, skipped, steps = [], affected, passed = [] } = selection;
  const names = (predicate: (suite: Suite, name: string) => boolean): string =>
    [...suites].flatMap(([name, suite]) => (predicate(suite, name) ? [name] : [])).join(', ');
  const passedFiles = new Set(passed.filter((name) => name.endsWith('.test.ts')));
  const cases = [
    ...skipped.map((file) => `${file}: skipped`),
    ...(tiers.includes('ci') || selectSteps(steps).length < stepNames.length
      ? ['The other steps of the journeys: ./regent test journeys']
      : []),
    ...(affected === undefined ? [] : ['The tests that the change does not affect']),
    ...(passed.length === 0 ? [] : [`What passed in earlier attempts, including ${passedFiles.size} files: add --restart`]),
    ...(isFull ? [] : ['The slow cases of each suite: add --full']),
  ];
  if (files.length > 0) return cases;
  if (named.length > 0) return [names((_, name) => !named.includes(name)), ...cases];
  const beyondCi = [...suites.values()]
    .filter(({ isOptional }) => isOptional !== true)
    .flatMap((suite) => filesOf(suite, 'remaining').filter((file) => suite.ci?.test(file) !== true && !regressions.has(file)));
  return [
    ...(missingPrivilege === undefined ? [] : [`The real cluster (a killed leader, a cell and verify): it needs ${missingPrivilege}`]),
    ...(tiers.includes('basic') ? [] : ['The basic tier: ./regent test']),
    ...(tiers.some((tier) => tier !== 'basic')
      ? []
      : ['The static checks, the complete models, Chromium and the journeys: ./regent test --ci']),
    ...(tiers.includes('remaining') ? [] : [`${beyondCi.length} files that CI leaves out: ./regent test --all`]),
    ...cases,
    `${names(({ isOptional }, name) => isOptional === true && !(isFull && name === 'compat'))}: ./regent test SUITE`,
  ];
}

function selectSuites(selection: Selection): readonly (readonly [string, Suite])[] {
  if (hasNames(selection)) return [...suites];
  return [...suites].filter(([name, { isOptional }]) => isOptional !== true || (selection.isFull && name === 'compat'));
}

function candidatesOf(name: string, suite: Suite, tier: Tier | undefined, selection: Selection): readonly string[] {
  const { named, files = [] } = selection;
  if (tier === undefined && !named.includes(name)) return filesOf({ ...suite, borrowed: [] }).filter((file) => files.includes(file));
  const bounded = isSampling(selection, tier) ? filesOf(suite, 'remaining').filter((file) => suite.bounded?.test(file)) : [];
  return [...filesOf(suite, tier), ...bounded];
}

function isSelected(file: string, suite: string, selection: Selection, options: PlanOptions): boolean {
  const { skipped, steps = [], affected, passed = [] } = selection;
  if (skipped.includes(file) || passed.includes(file) || affected?.files.includes(file) === false) return false;
  if (selection.missingPrivilege !== undefined && needsImage(file)) return false;
  if (suite === 'journeys') return selectSteps(steps).map(journeyFileOf).includes(file);
  return suite !== 'contract' || options.contract.files.test(file);
}

function stepsOf(selection: Selection, tier: Tier | undefined, options: PlanOptions): readonly ScheduledStep[] {
  const groups: { name: string; suite: Suite; files: readonly string[]; programs: readonly ScheduledStep[] }[] = [];
  for (const [name, suite] of selectSuites(selection)) {
    const files = candidatesOf(name, suite, tier, selection).filter((file) => isSelected(file, name, selection, options));
    const programs = programsOf(name, tier, selection, options).filter((step) => selection.passed?.includes(step.name) !== true);
    // `--seed` replays one simulation run, and skips everything else.
    if (name === 'sim' && options.simArguments.includes('--seed')) return programs;
    if (files.length + programs.length === 0) continue;
    const previous = groups.at(-1);
    if (files.length > 0 && suite.pool !== undefined && previous?.suite.pool === suite.pool)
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
function programsOf(suite: string, tier: Tier | undefined, selection: Selection, options: PlanOptions): readonly ScheduledStep[] {
  const { named, files = [], affected } = selection;
  const isWanted = tier === undefined ? named.includes(suite) : tier !== 'basic' || isSampling(selection, tier);
  if (suite === 'python' && affected?.hasPython !== false) {
    const report = pathOf(suite, tier, 'jsonl', options);
    const name = 'python (regressions)';
    const slow = tier === 'ci' ? [{ ...pytestStep(pythonRegressions, pathOf(name, tier, 'jsonl', options)), name }] : [];
    if (isWanted) return [pytestStep(tier ?? 'remaining', report), ...slow];
    const own = files.filter((file) => file.endsWith('.py'));
    return own.length > 0 ? [pytestStep(own, report)] : [];
  }
  if (suite !== 'sim' || !isWanted || affected?.files.some((file) => file.startsWith('test/model/sim/')) === false) return [];
  const seeds = options.simArguments.length > 0 ? options.simArguments : defaultSeeds[tier ?? 'remaining'];
  return [{ name: 'simulation runs', args: ['test/model/sim/run-histories.ts', ...seeds], mode: 'background' }];
}

/** @param selected test files, after any name patterns */
function testStep(
  suite: Pick<Suite, 'concurrency' | 'timeoutMs' | 'mode'>,
  selected: readonly string[],
  report: string,
): Omit<ScheduledStep, 'name'> {
  const args = [
    // XState's development build reports errors that its production build ignores.
    '--conditions=development',
    '--test',
    ...reporterOptions(report),
    `--test-concurrency=${suite.concurrency}`,
    `--test-timeout=${suite.timeoutMs}`,
    ...forceExitOptions,
    ...selected,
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
  if (suite === 'model' && tier === 'basic') return { REGENT_TEST_SMALL_MODELS: '1' };
  if (suite === 'engines' || suite === 'compat') return { REGENT_TEST_FULL: '1' };
  // The journeys reuse topics of other suites, which run the slow cases themselves.
  if (suite === 'journeys') return { REGENT_TEST_FULL: '', [stepsVariable]: (tier === 'ci' ? stepsInCi : steps).join() };
  // For `unit` alone, the runner installs no tools.
  return suite === 'unit' && tier === undefined ? { REGENT_TEST_SKIP_MISSING: '1' } : {};
}

function pathOf(step: string, tier: Tier | undefined, extension: string, { reports }: PlanOptions): string {
  return join(reports, `${`${tier ?? ''} ${step}`.match(/\w+/g)?.join('-')}.${extension}`);
}
