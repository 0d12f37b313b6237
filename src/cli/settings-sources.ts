import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parse } from 'yaml';
import { UsageError } from '../domain/errors.ts';
import {
  environmentName,
  settingSpecs,
  readSettings,
  requireSafeAddresses,
  type Settings,
  type SettingSource,
  type SettingSpec,
} from '../domain/settings.ts';

/**
 * The settings of `run`, which neither saves settings nor creates a certificate.
 *
 * @throws {UsageError} if a value is invalid, or traffic that should be encrypted would not be
 */
export function gatherSettings(...given: Parameters<typeof sourcesOf>): Settings {
  const settings = readSettings(sourcesOf(...given));
  if (settings.tls && settings.inspect !== 'off' && (settings.tlsCert === undefined || settings.tlsKey === undefined))
    throw new UsageError('tls is set, but `run` has no certificate to serve the inspector with', {
      next: 'Set tls-cert and tls-key (only `up` creates a certificate), or turn the inspector off with --inspect off.',
    });
  requireSafeAddresses(settings);
  return settings;
}

/** File, environment and options, in rising precedence. */
export function sourcesOf(
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
  { imageIsPath = false } = {},
): readonly GivenSource[] {
  const sources: GivenSource[] = [];
  const file = options['config'];
  if (typeof file === 'string') sources.push(fileSource(file));
  sources.push({
    place: environmentName,
    values: Object.fromEntries(settingSpecs.map(({ flag }) => [flag, environment[environmentName(flag)]])),
  });
  sources.push({
    place: (flag) => (options[camelCase(flag)] === false ? `--no-${flag}` : `--${flag}`),
    values: Object.fromEntries(settingSpecs.map(({ flag }) => [flag, optionText(options[camelCase(flag)])])),
  });
  for (const { values } of sources) keepPathsWhole(values, imageIsPath);
  return sources;
}

interface GivenSource extends SettingSource {
  readonly values: Record<string, string | undefined>;
}

/** The daemon reads them in another folder. */
function keepPathsWhole(values: GivenSource['values'], imageIsPath: boolean): void {
  for (const { flag, isPath } of settingSpecs as readonly SettingSpec[]) {
    const given = values[flag];
    if (given !== undefined && given !== '' && (isPath?.(given) === true || (imageIsPath && flag === 'image')))
      values[flag] = resolve(given);
  }
}

/** A pipe such as /dev/stdin can be read only once. */
const fileTexts = new Map<string, string>();

/** @throws {UsageError} if the file is not a YAML mapping of known settings */
export function fileSource(file: string): GivenSource {
  let document: unknown;
  try {
    const text = fileTexts.get(file) ?? readFileSync(file, 'utf8');
    fileTexts.set(file, text);
    document = parse(text);
  } catch (error) {
    throw new UsageError(`cannot read ${file} as YAML`, { cause: error, next: 'Write one setting per line, such as `nodes: 3`.' });
  }
  if (typeof document !== 'object' || document === null || Array.isArray(document)) {
    throw new UsageError(`${file}: not a mapping of settings`, { next: 'Write one setting per line, such as `nodes: 3`.' });
  }
  const values: Record<string, string> = {};
  for (const [key, value] of Object.entries(document)) {
    if (!settingSpecs.some(({ flag }) => flag === key)) {
      throw new UsageError(`${file}: unknown key "${key}"`, {
        next: `Known keys: ${settingSpecs.map(({ flag }) => flag).join(', ')}.`,
      });
    }
    if (value !== null && value !== undefined) values[key] = Array.isArray(value) ? value.join(',') : String(value);
  }
  return { place: (flag) => `${file}, key ${flag}`, values };
}

function optionText(value: unknown): string | undefined {
  return typeof value === 'boolean' || typeof value === 'string' ? String(value) : undefined;
}

function camelCase(flag: string): string {
  return flag.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
