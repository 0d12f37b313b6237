/** Collects settings from the file, the environment and the options, as canonical text. */
import { existsSync } from 'node:fs';
import { refuseAmbiguity } from '../domain/settings/ambiguities.ts';
import { UsageError } from '../domain/errors.ts';
import {
  environmentName,
  settingSpecs,
  readSettings,
  requireSafeAddresses,
  whyTlsIsRequired,
  type Settings,
  type SettingSource,
  type SettingSpec,
} from '../domain/settings.ts';
import { refuseRetired, retiredSettings } from '../domain/settings/retired.ts';
import { configLimits } from './limits.ts';
import { parseConfig, type ConfigEntry } from './parse.ts';
import { expandHome, resolvePath } from './paths.ts';
import { readConfigText } from './read-text.ts';

/** Values as the user typed them. */
interface RawSource extends SettingSource {
  /** Where relative paths start. Default: the working directory. */
  readonly directory?: string;
  readonly entries?: ReadonlyMap<string, ConfigEntry>;
}

interface SourceOptions {
  /** `image` is an archive for a local cluster, and a name otherwise. */
  readonly imageIsPath?: boolean;
  /** Regent wrote the file, so its retired settings are dropped. */
  readonly isGenerated?: boolean;
  /** The values are about to take effect, so an ambiguous one is refused. A cluster that already has one must stay operable. */
  readonly isApplied?: boolean;
}

/**
 * The settings of `run`, which neither saves settings nor creates a certificate.
 *
 * @throws {UsageError} if a value is invalid, or traffic that should be encrypted would not be
 */
export function gatherSettings(...given: Parameters<typeof sourcesOf>): Settings {
  return settingsToRun(sourcesOf(...given));
}

/** Reads and validates the settings of `run`. Throws as `gatherSettings` does. */
export function settingsToRun(sources: readonly SettingSource[]): Settings {
  const settings = readSettings(sources);
  if (settings.tls && whyTlsIsRequired(settings.inspect) !== null && (settings.tlsCert === undefined || settings.tlsKey === undefined))
    throw new UsageError('tls is set, but `run` has no certificate to serve the inspector with', {
      next: 'Set tls-cert and tls-key (only `up` creates a certificate), or keep the inspector on loopback with --inspect 127.0.0.1:0.',
    });
  requireSafeAddresses(settings);
  return settings;
}

/**
 * File, environment and options, in rising precedence. Paths are absolute, because services run in another directory. An invalid value
 * stays as it was typed, for `readSettings` to report.
 *
 * @throws {UsageError} if the file is malformed, a value is not one line of text, or a setting is retired
 */
export function sourcesOf(
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
  { imageIsPath = false, isGenerated = false, isApplied = false }: SourceOptions = {},
): readonly SettingSource[] {
  const { config } = options;
  const home = environment['HOME'];
  for (const { flag } of retiredSettings) if (environment[environmentName(flag)] !== undefined) refuseRetired(environmentName(flag), flag);
  const sources: readonly RawSource[] = [
    ...(typeof config === 'string' ? [rawFile(config, home, isGenerated)] : []),
    { place: environmentName, values: byFlag(({ flag }) => environment[environmentName(flag)]) },
    {
      place: (flag) => (options[camelCase(flag)] === false ? `--no-${flag}` : `--${flag}`),
      values: byFlag(({ flag }) => optionText(options[camelCase(flag)])),
    },
  ];
  return sources.map(({ place, values, directory = '.', entries }, index) => ({
    place,
    emptied: settingSpecs.filter(({ flag, isList }) => isList && entries?.has(flag) && values[flag] === undefined).map(({ flag }) => flag),
    values: byFlag((spec) => {
      const { flag } = spec;
      const typed = values[flag];
      if (typed !== undefined) refuseRetired(place(flag), flag, typed);
      const entry = entries?.get(flag);
      const isOverridden = sources.slice(index + 1).some((later) => later.values[flag] !== undefined);
      const text = typed === undefined ? undefined : canonicalText(spec, typed, place(flag));
      if (isApplied && !isOverridden && text !== undefined) refuseAmbiguity(spec, place(flag), entry?.source ?? typed ?? text, text);
      const resolve = (path: string): string => resolvePath({ flag, place: place(flag), text: path, directory }, home);
      if (text !== undefined && spec.mapPaths !== undefined) return spec.mapPaths(text, resolve);
      if (text === undefined || text === '' || !(spec.isPath?.(text) ?? (imageIsPath && flag === 'image'))) return text;
      return resolve(text);
    }),
  }));
}

/** The file alone. Throws as `sourcesOf` does. */
export function fileSource(config: string): SettingSource {
  return sourcesOf({ config }, { HOME: process.env['HOME'] })[0] as SettingSource;
}

function rawFile(given: string, home: string | undefined, isGenerated: boolean): RawSource {
  // Shells do not expand the tilde of `--config=~/regent.yaml`.
  const file = existsSync(given) ? given : (expandHome(given, home) ?? given);
  const { text, directory } = readConfigText(file);
  const entries = parseConfig(file, text, isGenerated);
  return { place: (flag) => entries.get(flag)?.place ?? file, values: byFlag(({ flag }) => entries.get(flag)?.text), directory, entries };
}

function canonicalText({ read, normalize, isList, allowed }: SettingSpec, typed: string, place: string): string {
  if (typed.length > configLimits.valueLength)
    throw new UsageError(`${place}: exceeds the limit of ${configLimits.valueLength} characters`, { next: `Give ${allowed}.` });
  const text = (isList === true ? typed.replace(/\s/g, ' ') : typed).trim();
  if (/[\p{Cc}\uFFFD]/u.test(text))
    throw new UsageError(`${place}: contains a line break, a control character or invalid UTF-8`, { next: `Give ${allowed}.` });
  if (!text.includes(' ') && read(text) !== null) return text;
  const normalized = normalize?.(text) ?? text;
  return read(normalized) === null ? text : normalized;
}

function byFlag(valueOf: (spec: SettingSpec) => string | undefined): SettingSource['values'] {
  return Object.fromEntries(settingSpecs.map((spec) => [spec.flag, valueOf(spec)] as const).filter(([, value]) => value !== undefined));
}

function optionText(value: unknown): string | undefined {
  return typeof value === 'boolean' || typeof value === 'string' ? String(value) : undefined;
}

/** The key of an option in a parsed command line. */
export function camelCase(flag: string): string {
  return flag.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
