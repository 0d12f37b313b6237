/** Decides the settings of `up` from what is saved, what is running and what the user gives. */
import { existsSync } from 'node:fs';
import { UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import {
  parseInspect,
  readSettings,
  requireSafeAddresses,
  type Settings,
  type SettingSource,
  type SettingSpec,
} from '../../../domain/settings.ts';
import { excerpt, suggestSetting } from '../../../domain/settings/messages.ts';
import { refuseRetired } from '../../../domain/settings/retired.ts';
import { shellQuote } from '../../../util/shell.ts';
import { savedSpecs, type SettingValues } from './saved-settings.ts';
import { pickValues, shownValue } from '../../../domain/settings/effective.ts';

export interface ExistingSettings {
  readonly saved: SettingValues;
  readonly defaults?: SettingValues | undefined;
  /** The values in effect, which cannot change. A key with the value `undefined` is a setting that is in effect as "not set". */
  readonly running: SettingSource['values'];
}

/** New values by flag; `undefined` drops a setting. */
type Changes = SettingSource['values'];

export interface MergedSettings {
  readonly settings: Settings;
  /** The user's settings, to be saved for the next `up`. */
  readonly explicit: SettingValues;
  /** The subset of `explicit` that comes from an earlier `up`. */
  readonly inherited: SettingValues;
  /** The stored defaults that still apply. */
  readonly defaults: SettingValues;
}

/**
 * Given settings override saved ones, and those override the stored defaults. `--reset` and `--unset` drop both.
 *
 * @param sources file, environment and options, in rising precedence
 * @throws {UsageError} if a value is invalid or unsafe, or the result differs from what is running
 */
export function mergeSettings(
  sources: readonly SettingSource[],
  options: Readonly<Record<string, unknown>>,
  { saved, defaults: stored = {}, running }: ExistingSettings,
): MergedSettings {
  const { name, tlsCert } = readSettings(sources);
  if (options['tls'] === false && tlsCert !== undefined)
    throw new UsageError('--no-tls cannot be combined with tls-cert', { next: 'Omit one of them.' });
  const dropped = droppedBy(options, sources);
  const given: Record<string, string> = {};
  const inherited: Record<string, string> = {};
  const changes: Record<string, string | undefined> = {};
  let refused: { readonly spec: SettingSpec; readonly place: string } | undefined;
  for (const spec of savedSpecs) {
    const { flag } = spec;
    const source = sources.findLast(({ values }) => values[flag] !== undefined);
    const value = source?.values[flag];
    const before = saved[flag];
    const place = source?.place(flag) ?? dropped.get(flag);
    if (value !== undefined) given[flag] = value;
    else if (before !== undefined && place === undefined) inherited[flag] = before;
    if (place === undefined || value === before || (flag in running && isInEffect(spec, value, running[flag]))) continue;
    changes[flag] = value;
    if (flag in running) refused ??= { spec, place };
  }
  if (refused !== undefined) throw changeRefused(name, refused.place, refused.spec, running[refused.spec.flag], changes);
  const explicit = { ...inherited, ...given };
  const defaults = pickValues(stored, ({ flag }) => !(flag in explicit) && !dropped.has(flag));
  const settings = readSettings([
    { place: (flag) => `the saved setting ${flag}`, values: { ...defaults, ...inherited } },
    ...sources,
    { place: (flag) => `the setting ${flag} of the running cluster`, values: running },
  ]);
  requireSafeAddresses(settings);
  return { settings, explicit, inherited, defaults };
}

/** The option or the empty list that drops each saved setting, by flag. */
export function droppedBy(
  { reset, unset, tls }: Readonly<Record<string, unknown>>,
  sources: readonly SettingSource[] = [],
): ReadonlyMap<string, string> {
  const flags = savedSpecs.map(({ flag }) => flag);
  const named = typeof unset === 'string' ? unset.split(',').map((flag) => flag.trim()) : [];
  for (const flag of named) refuseRetired('--unset', flag);
  const unknown = named.find((flag) => !flags.includes(flag));
  if (unknown !== undefined)
    throw new UsageError(`--unset: unknown setting "${excerpt(unknown)}"`, { next: suggestSetting(unknown, flags) });
  return new Map([
    ...sources.flatMap(({ emptied = [], place }) => emptied.map((flag) => [flag, place(flag)] as const)),
    ...(reset === true ? flags : []).map((flag) => [flag, '--reset'] as const),
    ...named.map((flag) => [flag, '--unset'] as const),
    // --no-tls also drops the certificate, which would otherwise enable TLS again.
    ...(tls === false ? ['tls-cert', 'tls-key'] : []).map((flag) => [flag, '--no-tls'] as const),
  ]);
}

function isInEffect({ flag, read, fallback }: SettingSpec, wanted: string | undefined, running: string | undefined): boolean {
  const normalized = (text: string | undefined): string => JSON.stringify((text === undefined ? fallback : read(text)) ?? null);
  const inspector = flag === 'inspect' ? parseInspect(wanted ?? String(fallback)) : null;
  // Port 0 matches whichever port was picked.
  if (inspector?.port === 0) return inspector.address === parseInspect(running ?? '')?.address;
  // A switch without a default is off.
  return normalized(wanted) === normalized(running) || (wanted === 'false' && normalized(running) === 'null');
}

function changeRefused(name: string, place: string, spec: SettingSpec, running: string | undefined, changes: Changes): UsageError {
  const { flag, fallback, placeholder } = spec;
  const wanted = changes[flag];
  const current = running ?? fallback?.toString();
  const subject = place === `--${flag}` ? place : `${place} would change ${flag}`;
  const state =
    current === undefined ? 'without it' : `with ${shownValue(flag, current)}, not ${shownValue(flag, wanted ?? 'the default')}`;
  // Otherwise the user would stop the cluster, and only then learn of a typo.
  const isMissing = wanted !== undefined && (['FILE', 'DIR'].includes(placeholder) || flag === 'calico-bin') && !existsSync(wanted);
  const change = `${isMissing ? `"${wanted}" does not exist, so check the path first. ` : ''}${howToChange(name, changes)}`;
  return new UsageError(`${subject}: the cluster ${name} runs ${state}`, {
    next: flag === 'nodes' ? `Run ${hint(`scale ${wanted ?? String(fallback)}`, name)} instead.` : change,
  });
}

/** The commands that make the changes which a running cluster has refused. */
export function howToChange(name: string, changes: Changes): string {
  const specs = savedSpecs.filter(({ flag }) => flag in changes);
  const options = specs.map((spec) => asOption(spec, changes[spec.flag])).join(' ');
  if (specs.every(({ commands }) => commands.includes('apply'))) return `Run ${hint(`apply ${options}`, name)}.`;
  const up = specs.every(({ commands }) => commands.includes('up')) ? hint(`up ${options}`, name) : `${hint('up', name)} with this change`;
  return `Run ${hint('down', name)} and then ${up}. Data and other settings are kept.`;
}

/** A value as it would be typed. Credentials in a URL are hidden. */
export function asOption({ flag, placeholder }: SettingSpec, value: string | undefined): string {
  if (value === undefined) return `--unset ${flag}`;
  if (placeholder === '') return value === 'true' ? `--${flag}` : `--no-${flag}`;
  return `--${flag} ${shellQuote(value.replace(/(?<!^sftp:)\/\/.*@/, '//USER:PASSWORD@'))}`;
}
