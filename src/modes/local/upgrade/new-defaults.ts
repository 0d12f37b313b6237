/** A rolling upgrade keeps the daemon's configuration, which spells out the defaults of the release that wrote it. */
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { readSettings } from '../../../domain/settings.ts';
import { valuesOf, type SettingValues } from '../../../domain/settings/effective.ts';
import { isFormerDefault } from '../../../domain/settings/retired.ts';
import { writeDurably } from '../../../util/files.ts';

/** The text with today's defaults in place of former ones, or `null` if it has none. */
function withNewDefaults(config: string, given: SettingValues): string | null {
  const document = parse(readFileSync(config, 'utf8')) as Record<string, unknown>;
  const changed = Object.entries(valuesOf(readSettings([]))).filter(([flag]) => !(flag in given) && isFormerDefault(flag, document[flag]));
  return changed.length === 0 ? null : stringify({ ...document, ...Object.fromEntries(changed) });
}

/** The file that a rollback must restore, by path. Empty if `adoptNewDefaults` will not change it. */
export function outdatedConfigFile(config: string, given: SettingValues): Readonly<Record<string, string>> {
  return withNewDefaults(config, given) === null ? {} : { [config]: readFileSync(config, 'utf8') };
}

/** @param given the operator's settings, which stay */
export function adoptNewDefaults(config: string, given: SettingValues): void {
  const text = withNewDefaults(config, given);
  if (text !== null) writeDurably(config, text, 0o600);
}
