/** The test suites, and which of their files a run selects. */
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { ScheduledStep } from './schedule.ts';

/** `./regent test` runs the basic tier, `--remaining` the other one, and `--all` both in turn. No test is in both. */
export type Tier = 'basic' | 'remaining';

export interface Suite extends Pick<ScheduledStep, 'mode'> {
  /** Under test/. */
  readonly folders: readonly string[];
  /** Files of other suites that run too. */
  readonly borrowed?: readonly string[];
  /** The files that belong to the basic tier. Default: none. */
  readonly basic?: RegExp;
  /** The suite belongs to no tier, and runs only if it is named. */
  readonly isOptional?: true;
  /** The number of files that run in parallel. */
  readonly concurrency: number;
  /** Files that start no cluster. They run first, three at a time. */
  readonly parallel?: RegExp;
  /** The timeout of one test. */
  readonly timeoutMs: number;
  /** Consecutive suites of one pool run as one step, because the longest file of each would leave the other CPUs idle. */
  readonly pool?: 'installations' | 'computation';
}

const everyFile = /./;
/** These tests spend half of their time waiting for timers and other programs. */
const quick = { concurrency: 2 * availableParallelism(), timeoutMs: 120_000, mode: 'alone' } as const;
/** Not in the background, where their downloads would time out and their disk writes would stall a cluster. */
const installing = { concurrency: availableParallelism() + 1, timeoutMs: 30 * 60_000, mode: 'alone', pool: 'installations' } as const;
/** A background test may get no CPU time for as long as the clusters run. */
const cpuBound = { concurrency: availableParallelism(), timeoutMs: 3 * 3_600_000, mode: 'background', pool: 'computation' } as const;
/** One cluster can keep two CPUs busy. Beside a second one, tests that allow no failed request become unreliable. */
const withClusters = { concurrency: 1, timeoutMs: 60 * 60_000, mode: 'shared' } as const;

/** In the order in which they run. */
export const suites: ReadonlyMap<string, Suite> = new Map<string, Suite>([
  ['unit', { ...quick, folders: ['unit'], basic: everyFile }],
  // pytest finds these tests itself. Its marker `slow` separates the tiers.
  ['python', { ...quick, folders: [] }],
  ['scripts', { ...installing, folders: ['scripts'], basic: everyFile }],
  ['package', { ...installing, folders: ['package'] }],
  // More containers at once would starve their kernels.
  ['contract', { ...quick, folders: ['contract', 'jupyter/features'], concurrency: availableParallelism() + 1, timeoutMs: 600_000 }],
  // `--full` adds this suite to the remaining tier. Building its image alone takes longer than CI can spare.
  ['compat', { folders: ['jupyter/compat'], concurrency: 1, timeoutMs: 60 * 60_000, mode: 'alone', isOptional: true }],
  ['mutants', { ...quick, folders: ['model/mutants'], timeoutMs: 900_000 }],
  ['model', { ...cpuBound, folders: ['model/statecharts'], basic: everyFile }],
  ['lab', { ...cpuBound, folders: ['model/labs'] }],
  ['sim', { ...cpuBound, folders: ['model/sim'], basic: /\/(cut-off|forming|headline|latency)\.test/ }],
  // Of the parallel files, only `routes` changes the host's network.
  [
    'rig',
    {
      ...withClusters,
      folders: ['cluster/rig'],
      parallel: /\/(brick-crash|stuck-heal|felix|notebook-dir|packet-rules|routes|server-forwarding|(share|name)-cache)\.test/,
    },
  ],
  ['attacks', { ...withClusters, folders: ['cluster/attacks'] }],
  ['hosts', { ...withClusters, folders: ['servers/hosts'] }],
  ['browser', { ...withClusters, folders: ['browser'], basic: /\/cluster\.test/, parallel: /(?<!\/cluster)\.test/, mode: 'alone' }],
  ['soak', { ...withClusters, folders: ['servers/soak'], mode: 'alone', isOptional: true }],
  [
    'engines',
    { ...withClusters, folders: ['cluster/engines'], borrowed: ['test/servers/hosts/deploy.test.ts'], mode: 'alone', isOptional: true },
  ],
  // Each guest occupies one CPU.
  ['vm', { folders: ['servers/vm'], concurrency: availableParallelism(), timeoutMs: 24 * 3_600_000, mode: 'alone', isOptional: true }],
]);

/** A suite's test files, relative to the checkout. @param tier default: all files */
export function filesOf({ folders, borrowed = [], basic }: Suite, tier?: Tier): readonly string[] {
  const own = globSync(
    folders.map((folder) => `test/${folder}/**/*.test.ts`),
    {
      cwd: join(import.meta.dirname, '../../..'),
      exclude: process.env['REGENT_TEST_MESOS'] === undefined ? ['test/servers/vm/mesos.test.ts'] : [],
    },
  );
  const tierOf = (file: string): Tier => (basic?.test(file) === true ? 'basic' : 'remaining');
  return [...own.toSorted(), ...borrowed].filter((file) => tier === undefined || tierOf(file) === tier);
}
