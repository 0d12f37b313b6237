/** Turns a selection of suites into the steps of a test run. */
import { join } from 'node:path';
import type { ScheduledStep } from './schedule.ts';
import { reporterOptions } from './steps.ts';
import { filesOf, suites, type Suite, type Tier } from './suites.ts';

export interface Selection {
  /** Suites to run completely. If there are none, `tiers` applies. */
  readonly named: readonly string[];
  readonly tiers: readonly Tier[];
  readonly isFull: boolean;
  /** Test files to leave out, relative to the checkout. */
  readonly skipped: readonly string[];
}

export interface PlanOptions {
  /** The folder for the steps' reports. */
  readonly reports: string;
  readonly simArguments: readonly string[];
  readonly contract: { readonly files: RegExp; readonly env: Readonly<Record<string, string>> };
}

const checks = Object.entries({
  typecheck: 'tsc --noEmit',
  'typecheck of the page': 'tsc --noEmit -p src/inspector/web',
  lint: 'oxlint --deny-warnings src tools packages test bench',
  'unused code': 'knip --no-progress',
  format: 'oxfmt --check',
}).map(([name, line]): ScheduledStep => ({ name, args: `node_modules/.bin/${line}`.split(' '), mode: 'background' }));

/** Beside a cluster, its disk writes would stall Docker for seconds: unmounting a dead container's root syncs the file system. */
function hostImages(skipped: readonly string[]): ScheduledStep {
  return { name: 'images', args: ['test/support/runner/build-images.ts', ...skipped.map((file) => `--skip=${file}`)], mode: 'alone' };
}

/** The build uses one CPU at most, so the background steps start beside it. */
const nodeImage: ScheduledStep = { name: 'node image', args: ['test/support/runner/build-images.ts', '--node-only'], mode: 'shared' };

/** One list of steps for each tier, or a single one for named suites. The lists run one after the other. */
export function planRun({ named, tiers, isFull, skipped }: Selection, options: PlanOptions): readonly (readonly ScheduledStep[])[] {
  if (named.length > 0) {
    const needsHosts = named.includes('hosts') || named.includes('engines');
    const selected = [...suites].filter(([name]) => named.includes(name));
    return [
      [
        ...(needsHosts ? [hostImages(skipped)] : []),
        ...(named.includes('unit') ? checks : []),
        ...stepsOf(selected, undefined, skipped, options),
      ],
    ];
  }
  const selected = [...suites].filter(([name, { isOptional }]) => isOptional !== true || (isFull && name === 'compat'));
  return tiers.map((tier) => {
    const steps = stepsOf(selected, tier, skipped, options);
    if (tier === 'remaining') return [hostImages(skipped), ...steps];
    // The cluster mostly waits, so it follows the build at once, and the background steps go on beside it.
    const { cluster = [], other = [] } = Object.groupBy(steps, ({ name }) => (name === 'browser' ? 'cluster' : 'other'));
    return [nodeImage, ...cluster.map((step): ScheduledStep => ({ ...step, mode: 'shared' })), ...checks, ...other];
  });
}

/** What a run leaves out, for its summary: one line for each command that runs more. */
export function describeOmissions({ named, tiers, isFull, skipped }: Selection): readonly string[] {
  const names = (predicate: (suite: Suite, name: string) => boolean): string =>
    [...suites].flatMap(([name, suite]) => (predicate(suite, name) ? [name] : [])).join(', ');
  const cases = [...skipped.map((file) => `${file}: skipped`), ...(isFull ? [] : ['The slow cases of each suite: add --full'])];
  if (named.length > 0) return [names((_, name) => !named.includes(name)), ...cases];
  const isSplit = (suite: Suite, name: string): boolean =>
    name === 'python' || (suite.basic !== undefined && filesOf(suite, 'remaining').length > 0);
  const isRemaining = (suite: Suite, name: string): boolean =>
    suite.isOptional !== true && suite.basic === undefined && !isSplit(suite, name);
  return [
    ...(tiers.includes('basic') ? [] : ['The basic tier: ./regent test']),
    ...(tiers.includes('remaining') ? [] : [`${names(isRemaining)}, and the rest of ${names(isSplit)}: ./regent test --remaining`]),
    ...cases,
    `${names(({ isOptional }, name) => isOptional === true && !(isFull && name === 'compat'))}: ./regent test SUITE`,
  ];
}

function stepsOf(
  selected: readonly (readonly [string, Suite])[],
  tier: Tier | undefined,
  skipped: readonly string[],
  options: PlanOptions,
): readonly ScheduledStep[] {
  const groups: { name: string; suite: Suite; files: readonly string[] }[] = [];
  for (const [name, suite] of selected) {
    const files = filesOf(suite, tier).filter(
      (file) => !skipped.includes(file) && (name !== 'contract' || options.contract.files.test(file)),
    );
    if (files.length === 0 && name !== 'python') continue;
    const previous = groups.at(-1);
    if (suite.pool !== undefined && previous?.suite.pool === suite.pool)
      groups.splice(-1, 1, { name: `${previous.name}+${name}`, suite, files: [...previous.files, ...files] });
    else groups.push({ name, suite, files });
  }
  const runsSeeds = (name: string): boolean => name.endsWith('sim') && tier !== 'basic';
  return groups.flatMap(({ name, suite, files }) => {
    const seeds = { name: 'simulation runs', args: ['test/model/sim/run-histories.ts', ...options.simArguments], mode: suite.mode };
    const programs = [...(runsSeeds(name) ? [seeds] : []), ...(name === 'python' ? [pytestStep(tier)] : [])];
    // `--seed` replays one simulation run, and skips everything else.
    if (options.simArguments.includes('--seed')) return runsSeeds(name) ? [seeds] : [];
    const { parallel, other } = Object.groupBy(files, (file) => (suite.parallel?.test(file) === true ? 'parallel' : 'other'));
    const env = environmentOf(name, tier, options);
    const report = (part: string): string =>
      join(options.reports, `${[name.replaceAll('+', '-'), tier, part].filter(Boolean).join('-')}.jsonl`);
    return [
      ...(parallel === undefined
        ? []
        : [{ ...testStep({ ...suite, concurrency: 3 }, parallel, report('parallel')), name: `${name} (parallel)`, env }]),
      ...(other === undefined ? [] : [{ ...testStep(suite, other, report('')), name, env }]),
      ...programs,
    ];
  });
}

/** The remaining tier adds to the coverage data of the basic one, so its report covers both. */
function pytestStep(tier: Tier | undefined): ScheduledStep {
  const selection = { basic: ['-m', 'not slow'], remaining: ['-m', 'slow', '--cov-append'], both: ['-m', ''] }[tier ?? 'both'];
  const args = ['test/support/python/run.ts', '--quiet', '--numprocesses=auto', '--cov', '--cov-report=term:skip-covered', ...selection];
  return { name: tier === 'remaining' ? 'python (slow)' : 'python', args, mode: 'alone' };
}

function testStep(suite: Suite, files: readonly string[], report: string): Omit<ScheduledStep, 'name'> {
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
  return { mode: suite.mode, report, args };
}

function environmentOf(suite: string, tier: Tier | undefined, options: PlanOptions): Readonly<Record<string, string>> {
  if (suite === 'contract') return options.contract.env;
  if (suite === 'engines' || suite === 'compat') return { REGENT_TEST_FULL: '1' };
  // For `unit` alone, the launcher installs no tools.
  return suite === 'unit' && tier === undefined ? { REGENT_TEST_SKIP_MISSING: '1' } : {};
}
