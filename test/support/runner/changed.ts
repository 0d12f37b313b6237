/** Finds the tests that a change can affect, for `--changed`. */
import { basename, dirname, join } from 'node:path';
import { tryRead } from '../../../src/util/files.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { journeyFileOf, type StepName } from '../journey-steps.ts';
import { areas, type Area } from './areas.ts';
import { filesOf, suites } from './suites.ts';

export interface Affected {
  readonly files: readonly string[];
  /** The steps of the journeys among `files`. */
  readonly steps: readonly string[];
  readonly hasPython: boolean;
}

const product =
  /^(src|image(?!\/python\/tests)|packages\/inspector|tools\/node)\/.*(?<!\.md)$|^(regent|package(-lock)?\.json|npm-lock\.json)$/;
/** These tests reach most of the product through other processes, so their imports say little about it. */
const needsCluster = /^test\/(cluster|servers|browser|jupyter)\//;

/** Tests that read files instead of importing them. */
const readers: readonly { readonly source: RegExp; readonly tests: RegExp }[] = [
  { source: /./, tests: /^test\/unit\/docs\// },
  { source: /\.md$|^(docs|statecharts|tools)\/|^[^/]+$|^test\/fixtures\//, tests: /^test\/unit\// },
  { source: /^(test|\.ci)\//, tests: /^test\/unit\/support\// },
  { source: /\.(py|sh|toml)$|^image\/|^src\/cli\/program/, tests: /^test\/scripts\// },
  { source: /^(packages|test\/fixtures)\//, tests: /^test\/package\/|inspector-package/ },
  { source: /^docs\/guides\/tutorial\.md$/, tests: /^test\/browser\/cluster/ },
];

const references = new Map<string, readonly string[]>();

/** Returns the paths that a TypeScript file imports, or names relative to its folder. */
function referencesOf(file: string): readonly string[] {
  let paths = references.get(file);
  if (paths === undefined) {
    const text = /\.tsx?$/.test(file) ? (tryRead(join(installationRoot, file)) ?? '') : '';
    paths = [...text.matchAll(/'(#model-tests|[#\w./-]+\.\w+)'/g)].map(([, path = '']) => {
      if (path === '#model-tests') return 'packages/model-tests/src/index.ts';
      return path.startsWith('#') ? path.replace('#inspector', 'packages/inspector/src') : join(dirname(file), path);
    });
    references.set(file, paths);
  }
  return paths;
}

/** Returns a test file and the files that it uses. For a test with a cluster, only test code counts. */
export function dependenciesOf(test: string): ReadonlySet<string> {
  const found = new Set([test]);
  for (const file of found) for (const path of referencesOf(file)) if (!needsCluster.test(test) || !product.test(path)) found.add(path);
  return found;
}

/** Returns the areas of a source file. One that belongs to no other area counts as part of the core. */
function areasOf(file: string): readonly Area[] {
  const command = dirname(file) === 'src/cli/commands' ? basename(file, '.ts') : '';
  const matching = Object.values<Area>(areas).filter(({ paths, commands }) => paths.test(file) || commands.includes(command));
  return matching.length > 0 ? matching : [areas.failover];
}

/** Returns the tests in the closest folder above a file that has any. This covers recordings and other data that no test names. */
function testsNear(file: string, tests: readonly string[]): readonly string[] {
  const folder = dirname(file);
  if (!folder.startsWith('test/')) return [];
  const inside = tests.filter((test) => test.startsWith(`${folder}/`));
  return inside.length > 0 ? inside : testsNear(folder, tests);
}

/** Returns the tests that use a changed file, and those of the changed sources' areas. @param changed relative to the checkout */
export function affectedBy(changed: readonly string[]): Affected {
  const tests = [...new Set([...suites.values()].flatMap((suite) => filesOf(suite)))];
  const dependencies = new Map(tests.map((test) => [test, dependenciesOf(test)]));
  const users = changed.flatMap((file) => {
    const direct = tests.filter((test) => dependencies.get(test)?.has(file));
    const reading = readers.filter(({ source }) => source.test(file)).flatMap((reader) => tests.filter((test) => reader.tests.test(test)));
    return [...(direct.length > 0 || file.endsWith('.ts') ? direct : testsNear(file, tests)), ...reading];
  });

  const touched = [...new Set(changed.filter((file) => product.test(file)).flatMap(areasOf))];
  const topicsOf = (test: string): readonly string[] =>
    referencesOf(test).filter((path) => path.startsWith(`${dirname(test)}/`) && path.endsWith('.ts'));
  const isJourney = (test: string): boolean => test.includes('/journey/');
  const ofAreas = tests.filter(
    (test) => !isJourney(test) && [test, ...topicsOf(test)].some((path) => touched.some(({ paths }) => paths.test(path))),
  );
  const cases = touched.flatMap((area) => area.cases);
  const steps = cases.filter((each): each is StepName => typeof each === 'string');
  return {
    files: [...new Set([...users, ...ofAreas, ...cases.map((each) => (typeof each === 'string' ? journeyFileOf(each) : each.file))])],
    steps: [...new Set([...steps, ...users.filter(isJourney).map((test) => basename(test, '.test.ts'))])],
    hasPython: changed.some((file) => /^(image\/(python|rootfs|requirements)|test\/support\/python\/)/.test(file)),
  };
}
