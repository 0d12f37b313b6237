/**
 * `npm test [-- suite …]`: the tests that need only Node.
 *
 * Exit status: 0 all passed, 1 something failed, 2 the arguments are wrong, 3 Node is too old or the dependencies are missing.
 */
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { installationRoot } from '../../../src/util/installation.ts';
import { runSteps } from '../runner/schedule.ts';
import { forceExitOptions } from '../runner/steps.ts';
import { linuxOnly, portableFiles, unitFiles } from './selection.ts';

function nodeTest(...folders: readonly string[]): readonly string[] {
  const options = ['--test-reporter=spec', `--test-concurrency=${availableParallelism()}`, '--test-timeout=1800000', ...forceExitOptions];
  return ['--conditions=development', '--test', ...options, ...portableFiles(folders)];
}

function refuse(message: string, exitCode: number): never {
  process.stderr.write(`npm test: ${message}\n`);
  process.exit(exitCode);
}

/** Arguments for Node. */
const suites = new Map<string, readonly string[]>([
  ['unit', nodeTest('unit')],
  ['model', nodeTest('model/statecharts')],
  ['lab', nodeTest('model/labs')],
  ['sim', ['test/model/sim/run-histories.ts', '--from', '1', '--seeds', '5']],
]);

const asked = process.argv.slice(2);
const unknown = asked.find((name) => !suites.has(name));
if (unknown !== undefined) refuse(`unknown suite "${unknown}"; choose from ${[...suites.keys()].join(', ')}, or nothing for all.`, 2);
if (!existsSync(join(installationRoot, 'node_modules/xstate'))) refuse('the dependencies are not installed. Run `npm ci` first.', 3);

const selected = [...suites].filter(([name]) => asked.length === 0 || asked.includes(name));
const outcomes = await runSteps([selected.map(([name, args]) => ({ name, args, mode: 'alone' }))], {
  onStart: ({ name }) => void process.stdout.write(`\n== ${name}\n`),
});
if (outcomes.some(({ name }) => name === 'unit')) {
  process.stdout.write('\nUnit test files that only `./regent test unit` runs, on Linux:\n');
  for (const [reason, patterns] of Object.entries(linuxOnly)) process.stdout.write(`  ${unitFiles(patterns).length} ${reason}\n`);
}
const results = outcomes.map(({ name, result, tookMs }) => `${name} ${result} ${(tookMs / 1000).toFixed(1)} s`);
process.stdout.write(`npm test: ${results.join(', ')}\n`);
process.exitCode = outcomes.every(({ result }) => result === 'ok') ? 0 : 1;
