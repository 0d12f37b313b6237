/** The options of `regent test sim`, validated before anything runs. */
import { faults } from '../../../src/sim/faults.ts';
import { OptionError } from '../../contract/options.ts';

/** The raw command-line values. */
export interface GivenOptions {
  readonly seeds?: string | undefined;
  readonly from?: string | undefined;
  readonly seed?: string | undefined;
  readonly faults?: string | undefined;
  readonly strikes?: string | undefined;
  readonly size?: string | undefined;
  readonly trace?: boolean | undefined;
}

export interface SimOptions {
  /** The first seed; `null` if none was given. */
  readonly from: number | null;
  readonly count: number;
  /** Whether `--seed` selected a single run. */
  readonly isOne: boolean;
  /** Names of the faults to draw from. Default: all. */
  readonly faults: readonly string[] | undefined;
  /** Number of faults per round. Like `size`, it is chosen by the seed by default. */
  readonly strikes: number | undefined;
  readonly size: number | undefined;
  readonly trace: boolean;
}

const defaultSeedCount = 200;
const maxSeed = 999_999_999;

/**
 * Throws `OptionError` for invalid options.
 *
 * @param environment its `REGENT_SIM_FROM` is the default for `--from`
 */
export function simOptions(
  { seeds, from, seed, faults: named, strikes, size, trace = false }: GivenOptions,
  environment: Readonly<Record<string, string | undefined>> = {},
): SimOptions {
  if (seed !== undefined && (seeds ?? from) !== undefined)
    throw new OptionError(2, `--seed ${seed} selects one run, so it cannot be combined with --seeds or --from.`);
  const names = named
    ?.split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
  const known = faults.map(({ name }) => name);
  const unknown = names?.filter((name) => !known.includes(name)) ?? [];
  if (unknown.length > 0 || names?.length === 0)
    throw new OptionError(
      2,
      `--faults ${named ?? ''}: ${unknown.length === 0 ? 'expected at least one' : `there is no ${unknown.join(', no ')}`}; ` +
        `choose from ${known.join(', ')}.`,
    );
  const first =
    seed === undefined
      ? (parseInteger('--from', from, 0) ?? parseInteger('REGENT_SIM_FROM', environment['REGENT_SIM_FROM'] || undefined, 0))
      : parseInteger('--seed', seed, 0);
  const count = seed === undefined ? (parseInteger('--seeds', seeds, 1) ?? defaultSeedCount) : 1;
  if (trace && count > 1) throw new OptionError(2, '--trace shows one run: select it with --seed S.');
  return {
    from: first ?? null,
    count,
    isOne: seed !== undefined,
    faults: names,
    strikes: parseInteger('--strikes', strikes, 1, 100),
    size: parseInteger('--size', size, 3, 50),
    trace,
  };
}

function parseInteger(option: string, value: string | undefined, min: number, max = maxSeed): number | undefined {
  if (value === undefined) return undefined;
  const number = Number(value);
  if (!/^\d+$/.test(value) || number < min || number > max)
    throw new OptionError(2, `${option} ${value}: expected an integer from ${min} to ${max}.`);
  return number;
}
