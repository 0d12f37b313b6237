/** Finds the tests that a change can affect, for `--changed`. */
import { basename, dirname, join } from 'node:path';
import { tryRead } from '../../../src/util/files.ts';
import { installationRoot } from '../../../src/util/installation.ts';
import { testFiles } from './test-files.ts';

const product =
  /^(src|image(?!\/python\/tests)|packages\/inspector|tools\/node)\/.*(?<!\.md)$|^(regent|package(-lock)?\.json|npm-lock\.json)$/;
/** These tests reach most of the product through other processes, so their imports say little about it. */
const needsCluster = /^test\/(cluster|servers|browser|jupyter)\//;

/** Tests that read or run files instead of importing them. */
const readers: readonly { readonly source: RegExp; readonly tests: RegExp }[] = [
  { source: /./, tests: /^test\/unit\/docs\// },
  { source: /\.md$|^(docs|statecharts|tools)\/|^[^/]+$|^test\/fixtures\//, tests: /^test\/unit\// },
  { source: /^(test|\.ci)\//, tests: /^test\/unit\/support\// },
  { source: /\.(py|sh|toml)$|^image\/|^src\/cli\/program/, tests: /^test\/scripts\// },
  { source: /^(image\/(python|rootfs|requirements)|test\/support\/python\/)/, tests: /^image\// },
  { source: /^(packages|test\/fixtures)\//, tests: /^test\/package\/|inspector-package/ },
  { source: /^(Dockerfile|\.dockerignore|compose\.yaml|container\/)/, tests: /hosts\/compose/ },
  { source: product, tests: /rig\/smoke/ },
  { source: /^src\/(machines|actors|operations\/verify)\//, tests: /(rig|browser)\/cluster\.test/ },
  { source: /^src\/cli\/commands\/|firewall|\/tls\/|^regent$/, tests: /\/journey\/|rig\/operator/ },
  { source: /^src\/modes\/servers\//, tests: /servers\/journey/ },
  { source: /^image\/(?!python\/tests)|^src\/host\/image\//, tests: /jupyter\/features|contract\/image|browser\/cluster/ },
  { source: /gluster|share\/(bricks|migration)/, tests: /share-migration/ },
  { source: /^(regent|package(-lock)?\.json|npm-lock\.json)$|^tools\/node\//, tests: /^test\/package\// },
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
function dependenciesOf(test: string): ReadonlySet<string> {
  const found = new Set([test]);
  for (const file of found) for (const path of referencesOf(file)) if (!needsCluster.test(test) || !product.test(path)) found.add(path);
  return found;
}

/** These words are in too many paths to name a subject. */
const commonWords = /^(src|test|image|python|regent|jupyter|cluster|rig|local|operation|feature|command|check|main|index|host|.{0,2})$/;

/** Returns the words of a path, in the singular. */
const subjectsOf = (path: string): readonly string[] =>
  (path.match(/[a-z]+/g) ?? []).map((word) => word.replace(/s$/, '')).filter((word) => !commonWords.test(word));

/** Returns the tests in the closest folder above a file that has any. This covers recordings and other data that no test names. */
function testsNear(file: string, tests: readonly string[]): readonly string[] {
  const folder = dirname(file);
  if (!folder.startsWith('test/')) return [];
  const inside = tests.filter((test) => test.startsWith(`${folder}/`));
  return inside.length > 0 ? inside : testsNear(folder, tests);
}

/**
 * Returns the tests that use a changed file. A changed source also selects the tests, their topics and the steps of the journeys that have
 * a word of its path in their names.
 *
 * @param changed relative to the checkout
 */
export function affectedBy(changed: readonly string[]): { readonly files: readonly string[]; readonly steps: readonly string[] } {
  const tests = testFiles.map(({ path }) => path);
  const dependencies = new Map(tests.map((test) => [test, dependenciesOf(test)]));
  const users = changed.flatMap((file) => {
    const direct = tests.filter((test) => dependencies.get(test)?.has(file));
    const reading = readers.filter(({ source }) => source.test(file)).flatMap((reader) => tests.filter((test) => reader.tests.test(test)));
    return [...(direct.length > 0 || file.endsWith('.ts') ? direct : testsNear(file, tests)), ...reading];
  });

  const subjects = new Set(changed.filter((file) => product.test(file)).flatMap(subjectsOf));
  const isRelated = (name: string): boolean => subjectsOf(name).some((word) => subjects.has(word));
  const steps = testFiles.flatMap((file) => file.steps.filter((step) => users.includes(file.path) || isRelated(basename(step))));
  const related = testFiles.filter(({ path, suite, steps: own }) => {
    if (suite === 'journeys') return own.some((step) => steps.includes(step));
    const topics = referencesOf(path).filter((each) => each.startsWith(`${dirname(path)}/`) && each.endsWith('.ts'));
    return suite !== 'python' && [path, ...topics].some((each) => isRelated(each.split('/').slice(2).join()));
  });
  return { files: [...new Set([...users, ...related.map(({ path }) => path)])], steps };
}
