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
import { shellQuote } from '../../../util/shell.ts';
import { savedSpecs, type SettingValues } from '../saved-settings.ts';

export interface ExistingSettings {
  readonly saved: SettingValues;
  /** The values in effect, which cannot change. A key with the value `undefined` is a setting that is in effect as "not set". */
  readonly running: SettingSource['values'];
}

export interface MergedSettings {
  readonly settings: Settings;
  /** The user's settings, to be saved for the next `up`. */
  readonly explicit: SettingValues;
  /** The subset of `explicit` that comes from an earlier `up`. */
  readonly inherited: SettingValues;
}

/**
 * Given settings override saved ones; `--reset` and `--unset` drop saved ones.
 *
 * @param sources file, environment and options, in rising precedence
 * @throws {UsageError} if a value is invalid or unsafe, or the result differs from what is running
 */
export function mergeSettings(
  sources: readonly SettingSource[],
  options: Readonly<Record<string, unknown>>,
  { saved, running }: ExistingSettings,
): MergedSettings {
  const { name, tlsCert } = readSettings(sources);
  if (options['tls'] === false && tlsCert !== undefined)
    throw new UsageError('--no-tls cannot be combined with tls-cert', { next: 'Omit one of them.' });
  const dropped = droppedBy(options);
  const given: Record<string, string> = {};
  const inherited: Record<string, string> = {};
  for (const spec of savedSpecs) {
    const { flag } = spec;
    const source = sources.findLast(({ values }) => values[flag] !== undefined);
    const value = source?.values[flag];
    const before = saved[flag];
    const place = source?.place(flag) ?? dropped.get(flag);
    if (value !== undefined) given[flag] = value;
    else if (before !== undefined && place === undefined) inherited[flag] = before;
    if (place !== undefined && flag in running && value !== before && !isInEffect(spec, value, running[flag]))
      throw changeRefused(name, place, spec, running[flag], value);
  }
  const settings = readSettings([
    { place: (flag) => `the saved setting ${flag}`, values: inherited },
    ...sources,
    { place: (flag) => `the setting ${flag} of the running cluster`, values: running },
  ]);
  requireSafeAddresses(settings);
  return { settings, explicit: { ...inherited, ...given }, inherited };
}

/** The option that drops each saved setting, by flag. */
export function droppedBy({ reset, unset, tls }: Readonly<Record<string, unknown>>): ReadonlyMap<string, string> {
  const flags = savedSpecs.map(({ flag }) => flag);
  const named = typeof unset === 'string' ? unset.split(',').map((flag) => flag.trim()) : [];
  const unknown = named.find((flag) => !flags.includes(flag));
  if (unknown !== undefined)
    throw new UsageError(`--unset: unknown setting "${excerpt(unknown)}"`, { next: suggestSetting(unknown, flags) });
  return new Map([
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

function changeRefused(name: string, place: string, spec: SettingSpec, running?: string, wanted?: string): UsageError {
  const { flag, fallback, placeholder } = spec;
  const current = running ?? fallback?.toString();
  const subject = place === `--${flag}` ? place : `${place} would change ${flag}`;
  const state = current === undefined ? 'without it' : `with ${current}, not ${wanted ?? 'the default'}`;
  // Otherwise the user would stop the cluster, and only then learn of a typo.
  const isMissing = wanted !== undefined && ['FILE', 'DIR'].includes(placeholder) && !existsSync(wanted);
  const change = `${isMissing ? `"${wanted}" does not exist, so check the path first. ` : ''}${howToChange(name, flag, wanted)}`;
  return new UsageError(`${subject}: the cluster ${name} runs ${state}`, {
    next: flag === 'nodes' ? `Run ${hint(`scale ${wanted ?? String(fallback)}`, name)} instead.` : change,
  });
}

/**
 * The next step after a running cluster has refused a change.
 *
 * @param wanted `undefined` if the setting is to be dropped
 */
export function howToChange(name: string, flag: string, wanted: string | undefined): string {
  const restart = `${hint('down', name)} and then ${hint('up', name)} with this change. Data and other settings are kept.`;
  const canRoll = wanted !== undefined && savedSpecs.some((spec) => spec.flag === flag && spec.commands.includes('apply'));
  return canRoll ? `Run ${hint(`apply --${flag} ${shellQuote(wanted)}`, name)}, or ${restart}` : `Run ${restart}`;
}
