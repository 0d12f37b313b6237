/** The test files and their tags. A file has the tags of its folders, and those of its first line. See test/README.md#tags. */
import { globSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { installationRoot } from '../../../src/util/installation.ts';
import { suites } from './suites.ts';

/** From the smallest run to the largest. Only naming a `manual` file or its suite runs it. */
export const tiers = ['basic', 'ci', 'all', 'slow', 'manual'] as const;
export type Tier = (typeof tiers)[number];

/** The tags besides tiers, suites and the keys of needs.ts. */
export const otherTags: readonly string[] = ['portable', 'linux', 'parallel', 'long', 'mesos'];

/** Later entries take precedence. */
const folderTags: Readonly<Record<string, string>> = {
  'test/unit': 'unit ci portable',
  // The decision logic and the formats. Most of the other unit tests start programs or wait for real timers.
  'test/unit/(actors|adapters/store|api|daemon|domain|gateway|machines|protocols(?!/cni))': 'basic',
  'test/unit/(docs|launcher|host|storage|modes/local|modes/servers)': 'linux',
  'image/python/tests': 'python basic',
  // These tests start kernels or servers.
  'image/python/tests/(checkpoint|server|upstream)': 'ci',
  'test/scripts': 'scripts ci',
  'test/package': 'package all',
  'test/(contract|jupyter/features)': 'contract all',
  // The journeys cannot show that the simulator matches the real programs, nor the edge cases of gateway and store.
  'test/contract/(backup|gateway|ports|store)': 'ci',
  // Building its image alone takes longer than CI can spare.
  'test/jupyter/compat': 'compat slow',
  'test/model/mutants': 'mutants all',
  'test/model/(scenarios|statecharts)': 'model basic portable',
  'test/model/labs': 'lab all portable',
  'test/model/sim': 'sim all',
  'test/(cluster|servers)/journey': 'journeys ci',
  'test/cluster/rig': 'rig all',
  'test/cluster/attacks': 'attacks all',
  'test/servers/hosts': 'hosts all',
  'test/browser': 'browser all',
  'test/servers/soak': 'soak manual',
  'test/cluster/engines': 'engines manual',
  'test/servers/vm': 'vm manual',
};

export interface TestFile {
  /** Relative to the checkout, with forward slashes on every system. */
  readonly path: string;
  /** Empty outside the suites' folders. */
  readonly suite: string;
  readonly tier: Tier;
  readonly tags: readonly string[];
  /** `npm test` runs the file. The selection is the same on every system, so a run on Linux covers what runs elsewhere. */
  readonly isPortable: boolean;
  /** Some tests of the file have the option `ci`. */
  readonly hasCiTests: boolean;
  /** The steps that the file declares, if it is a journey. */
  readonly steps: readonly string[];
}

export function parseTestFile(path: string, source: string): TestFile {
  const inherited = Object.entries(folderTags).flatMap(([folder, tags]) => (new RegExp(`^${folder}/`).test(path) ? tags.split(' ') : []));
  const tags = [...inherited, ...(/^(?:\/\/|#) @tags (.*)/.exec(source)?.[1]?.match(/\S+/g) ?? [])];
  const suite = inherited.find((tag) => suites.has(tag)) ?? '';
  return {
    path,
    suite,
    tier: tags.findLast((tag): tag is Tier => tiers.some((tier) => tier === tag)) ?? 'manual',
    tags,
    isPortable: tags.lastIndexOf('portable') > tags.lastIndexOf('linux'),
    hasCiTests: /^import {[^}]*\bci\b[^}]*} from '[^']*\/tags\.ts'/m.test(source),
    steps: suite === 'journeys' ? (source.match(/(?<=[sS]tep\(\s*')\w+\/[\w-]+/g) ?? []) : [],
  };
}

export const testFiles: readonly TestFile[] = globSync(['test/!(fixtures)/**/*.test.ts', 'image/python/tests/**/test_*.py'], {
  cwd: installationRoot,
})
  .map((path) => path.replaceAll(sep, '/'))
  .toSorted()
  .map((path) => parseTestFile(path, readFileSync(join(installationRoot, path), 'utf8')));

export const stepNames: readonly string[] = testFiles.flatMap(({ steps }) => steps);

/** Returns the steps that these names of steps or journeys stand for. */
export const stepsNamed = (names: readonly string[]): readonly string[] =>
  stepNames.filter((step) => names.some((name) => step === name || step.startsWith(`${name}/`)));
