/** Maps the paths of test files to their suites. */
import { existsSync, realpathSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { installationRoot } from '../../../src/util/installation.ts';
import { OptionError } from '../../contract/options.ts';
import type { Step } from './steps.ts';
import { suites } from './suites.ts';

/** Returns the name of the suite that owns a file. @param file relative to the checkout */
export function suiteOf(file: string): string | undefined {
  if (/^image\/python\/tests\/(.+\/)?test_\w+\.py$/.test(file)) return 'python';
  return [...suites].find(
    ([, suite]) => file.endsWith('.test.ts') && suite.folders.some((folder) => file.startsWith(`test/${folder}/`)),
  )?.[0];
}

/** Returns the TypeScript test files that these steps run, relative to the checkout. */
export const testFilesOf = (steps: readonly Step[]): readonly string[] =>
  steps
    .flatMap(({ args }) => args.filter((argument) => argument.endsWith('.test.ts')))
    .map((file) => relative(installationRoot, resolve(installationRoot, file)));

/** Returns the suites whose tools these steps need. `cluster` stands for the basic tier's cluster, which needs less than its suite. */
export function neededSuites(steps: readonly Step[]): readonly string[] {
  const ofFiles = testFilesOf(steps).flatMap((file) => (file === 'test/cluster/rig/smoke.test.ts' ? 'cluster' : (suiteOf(file) ?? [])));
  return [...new Set([...ofFiles, ...(steps.some(({ name }) => name === 'python') ? ['python'] : [])])];
}

/**
 * Returns a test file's path in the checkout.
 *
 * @param name absolute, or relative to `cwd` or to the checkout
 * @throws OptionError if it names no test file
 */
export function findTestFile(name: string, cwd = process.cwd()): string {
  if (!/[./]/.test(name))
    throw new OptionError(
      2,
      `unknown suite "${name}"; choose from ${[...suites.keys()].join(', ')}, a test file, or none for the basic tier.`,
    );
  const path = [resolve(cwd, name), resolve(installationRoot, name)].find((each) => existsSync(each));
  if (path === undefined) throw new OptionError(2, `"${name}" does not exist.`);
  const file = relative(installationRoot, realpathSync(path));
  if (suiteOf(file) === undefined)
    throw new OptionError(2, `"${name}" is not a test file of this checkout; expected a path such as test/unit/util/lock.test.ts.`);
  return file;
}
