/** The test suites, and which of their files a run selects. */
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { ScheduledStep } from './schedule.ts';

/**
 * `./regent test` runs the basic tier, `--remaining` all other tests, and `--all` both in turn. `--ci` runs the fixed part of the remaining
 * tests that CI adds to the basic tier.
 */
export type Tier = 'basic' | 'ci' | 'remaining';

export interface Suite extends Pick<ScheduledStep, 'mode'> {
  /** Under test/. */
  readonly folders: readonly string[];
  /** Files of other suites that run too. */
  readonly borrowed?: readonly string[];
  /** The files that belong to the basic tier. Default: none. */
  readonly basic?: RegExp;
  /** Other files that the basic tier runs at a small bound. The later tiers run them completely. */
  readonly bounded?: RegExp;
  /** The other files that CI runs. Default: none. */
  readonly ci?: RegExp;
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
/** The decision logic and the formats. Most of the other unit tests start programs or wait for real timers. */
const fastUnitTests = /^test\/unit\/(actors|adapters\/store|api|daemon|domain|gateway|machines|protocols\/(?!cni))/;
/** What the journeys cannot show: that the simulator and the stand-ins match the real programs, and the gateway's and store's edge cases. */
const contractsInCi =
  /^test\/contract\/((ports|store|gateway|backup)\/|(api|mesos|mesos-client|cni|calico-datastore|notifications|share-test)\.test)/;
/** The notebook features that guard the user's files. */
const featuresInCi = /^test\/jupyter\/features\/(versions|versions-store|share-lookups)\.test/;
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
  ['unit', { ...quick, folders: ['unit'], basic: fastUnitTests, ci: everyFile }],
  // pytest finds these tests itself. pytest-step.ts selects them for each tier.
  ['python', { ...quick, folders: [] }],
  ['scripts', { ...installing, folders: ['scripts'], ci: everyFile }],
  ['package', { ...installing, folders: ['package'] }],
  // More containers at once would starve their kernels.
  [
    'contract',
    {
      ...quick,
      folders: ['contract', 'jupyter/features'],
      ci: new RegExp(`${contractsInCi.source}|${featuresInCi.source}`),
      concurrency: availableParallelism() + 1,
      timeoutMs: 600_000,
    },
  ],
  // `--full` adds this suite to the remaining tier. Building its image alone takes longer than CI can spare.
  ['compat', { folders: ['jupyter/compat'], concurrency: 1, timeoutMs: 60 * 60_000, mode: 'alone', isOptional: true }],
  ['mutants', { ...quick, folders: ['model/mutants'], timeoutMs: 900_000 }],
  ['model', { ...cpuBound, folders: ['model/statecharts'], basic: /\/structure\.test/, bounded: /\/(?!model-tests)[^/]+$/, ci: everyFile }],
  ['lab', { ...cpuBound, folders: ['model/labs'] }],
  [
    'sim',
    {
      ...cpuBound,
      folders: ['model/sim'],
      ci: /\/(cut-off|forming|found|headline|incidents|jobs|latency|quorum-loss|slow-host)\.test/,
    },
  ],
  // Three servers leave no CPU time for background steps.
  ['journeys', { ...withClusters, folders: ['cluster/journey', 'servers/journey'], ci: everyFile, mode: 'alone' }],
  // Of the parallel files, only `routes` changes the host's network.
  [
    'rig',
    {
      ...withClusters,
      folders: ['cluster/rig'],
      basic: /\/smoke\.test/,
      ci: /\/operator\.test/,
      parallel: /\/(brick-crash|stuck-heal|felix|data-folders|notebook-dir|packet-rules|routes|server-forwarding|(share|name)-cache)\.test/,
    },
  ],
  ['attacks', { ...withClusters, folders: ['cluster/attacks'] }],
  ['hosts', { ...withClusters, folders: ['servers/hosts'] }],
  [
    'browser',
    {
      ...withClusters,
      folders: ['browser'],
      ci: /\/(cluster|team-tutorial)\.test/,
      parallel: /(?<!\/cluster|\/job-results|\/team-tutorial)\.test/,
      mode: 'alone',
    },
  ],
  ['soak', { ...withClusters, folders: ['servers/soak'], mode: 'alone', isOptional: true }],
  [
    'engines',
    { ...withClusters, folders: ['cluster/engines'], borrowed: ['test/servers/hosts/deploy.test.ts'], mode: 'alone', isOptional: true },
  ],
  // Each guest occupies one CPU.
  ['vm', { folders: ['servers/vm'], concurrency: availableParallelism(), timeoutMs: 24 * 3_600_000, mode: 'alone', isOptional: true }],
]);

/** A suite's test files, relative to the checkout. @param tier default: all files */
export function filesOf({ folders, borrowed = [], basic, ci }: Suite, tier?: Tier): readonly string[] {
  const own = globSync(
    folders.map((folder) => `test/${folder}/**/*.test.ts`),
    {
      cwd: join(import.meta.dirname, '../../..'),
      exclude: process.env['REGENT_TEST_MESOS'] === undefined ? ['test/servers/vm/mesos.test.ts'] : [],
    },
  );
  const files = [...own.toSorted(), ...borrowed];
  if (tier === undefined) return files;
  const inTier = files.filter((file) => (basic?.test(file) === true) === (tier === 'basic'));
  return tier === 'ci' ? inTier.filter((file) => ci?.test(file)) : inTier;
}
