/** `npm run mutants`: judges the listed mutants or a random sample, and prints each verdict. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { judge, simulation, testFile, verdicts, type Judgement } from './hunt.ts';
import { mutants, type Mutant } from './mutants.ts';
import { plant } from './plant.ts';
import { drawMutants } from './random.ts';
import { isSimulated, testsOf } from './test-map.ts';

/** Some random mutants do not change behaviour. */
const randomTarget = 19 / 20;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Use a whole number.');
  return Number(text);
}

function positive(text: string): number {
  if (count(text) === 0) throw new InvalidArgumentError('Use a positive number.');
  return Number(text);
}

const program = new Command('npm run mutants --')
  .description('Injects bugs, one at a time, and reports which ones the tests catch.')
  .option('--only <NAME,…>', 'only these mutants, of the list or of the sample')
  .option('--random <N>', 'a sample of N random mutants in gateway, store and SSH adapter, instead of the list', positive)
  .addOption(new Option('--seed <N>', 'the seed of the sample (default: from the clock)').argParser(count).implies({ random: 20 }))
  .option('--seeds <N>', 'simulation runs for a mutant that no test catches', count, 20)
  .option('--within <SECONDS>', 'the timeout of one test', positive, 120)
  .option('--jobs <N>', 'mutants that run at the same time', positive, availableParallelism())
  .option('--kept <FILE>', 'save the verdicts there, and resume an interrupted run from them')
  .addHelpText('after', '\nExit status: 0 if all listed mutants or 95 % of a sample were caught, 1 if not, 2 for wrong options.')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const options = program.opts<{
  only?: string;
  random?: number;
  seed?: number;
  seeds: number;
  within: number;
  jobs: number;
  kept?: string;
}>();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(1));

const seed = options.seed ?? Date.now() % 1_000_000;
const candidates = options.random === undefined ? mutants : drawMutants(seed, options.random);
const only = options.only?.split(',');
const unknown = only?.filter((name) => !candidates.some((mutant) => mutant.name === name)) ?? [];
if (unknown.length > 0) program.error(`unknown mutant ${unknown.join(', ')}; the list is in test/model/mutants/mutants.ts`);
const chosen = candidates.filter(({ name }) => only?.includes(name) !== false);
// A stale mutant would show as a crash.
for (const mutant of chosen) plant(mutant, readFileSync(join(import.meta.dirname, '../../..', mutant.file), 'utf8'));
if (options.random !== undefined) process.stdout.write(`seed ${seed}\n`);

const keyOf = ({ name, from, to }: Mutant): string => JSON.stringify([name, from, to]);
const kept = (options.kept !== undefined && existsSync(options.kept) ? JSON.parse(readFileSync(options.kept, 'utf8')) : {}) as Record<
  string,
  Judgement
>;
const waiting = [...chosen];
const found: Judgement[] = [];

async function work(): Promise<void> {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    const detectors = [...testsOf(mutant.file).map(testFile), ...(isSimulated(mutant.file) ? [simulation(options.seeds)] : [])];
    const judgement = kept[keyOf(mutant)] ?? (await judge(mutant, detectors, options.within * 1_000));
    found.push(judgement);
    kept[keyOf(mutant)] = judgement;
    if (options.kept !== undefined) writeFileSync(options.kept, JSON.stringify(kept));
    const by = judgement.by === '' ? '' : `${''.padEnd(14)}test: ${judgement.by}\n`;
    process.stdout.write(`${judgement.verdict.padEnd(14)}${mutant.name}: ${mutant.what.slice(0, 200)}\n${by}`);
  }
}

await Promise.all(Array.from({ length: options.jobs }, work));
const total = (wanted: Judgement['verdict']): number => found.filter(({ verdict }) => verdict === wanted).length;
process.stdout.write(`${chosen.length} mutants: ${verdicts.map((verdict) => `${total(verdict)} ${verdict}`).join(', ')}\n`);
process.exitCode = total('caught') >= chosen.length * (options.random === undefined ? 1 : randomTarget) ? 0 : 1;
