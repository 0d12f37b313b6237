/** Warnings about input that is accepted, but may not mean what the user thinks. */
import { ambiguitiesOf } from '../domain/settings/ambiguities.ts';
import type { SettingSpec } from '../domain/settings.ts';
import { printable } from '../util/output.ts';
import type { ConfigEntry } from './parse.ts';

const warned = new Set<string>();

/** A command reads its settings several times. */
export function warnOnce(message: string): void {
  if (!warned.has(message)) process.stderr.write(printable(`regent: warning: ${message}\n`));
  warned.add(message);
}

/** The warnings about a setting's value. An invalid value has none, because it is refused. */
export function doubtsAbout(
  spec: SettingSpec,
  typed: string | undefined,
  taken: string | undefined,
  entry?: ConfigEntry,
): readonly string[] {
  const { flag, placeholder, read, normalize, isPath } = spec;
  if (taken !== undefined && read(taken) === null) return [];
  const canonical = (text: string): string | null => [text, normalize?.(text) ?? text].find((each) => read(each) !== null) ?? null;
  const ofYaml = (entry?.keywords ?? []).flatMap(({ source, value }) => {
    // With `run`, the default allows everything.
    if (flag === 'egress' && taken === undefined) return 'an empty value selects the default. To allow nothing, write "none".';
    if (value !== null)
      return [null, canonical(String(value))].includes(canonical(source)) ? [] : `YAML reads ${source} as ${value}. Quote it.`;
    const couldBeText =
      isPath === undefined ? /^null$/i.test(source) && canonical(source) !== null : source === '~' && placeholder !== 'FILE';
    return couldBeText ? `YAML reads ${source} as no value. Quote it, or remove it.` : [];
  });
  if (typed === undefined || taken === undefined) return ofYaml;
  return [...ofYaml, ...ambiguitiesOf({ flag, placeholder, typed: typed.trim(), taken, canonical })];
}

/**
 * For the valid value of an option that is no setting.
 *
 * @param isValid whether the option would accept another spelling
 */
export function warnIfAmbiguous(
  flag: string,
  placeholder: 'N' | 'DURATION' | 'LOCATION',
  typed: string,
  isValid: (text: string) => boolean = () => true,
): void {
  const taken = placeholder === 'N' ? String(Number(typed)) : typed;
  for (const message of ambiguitiesOf({ flag, placeholder, typed, taken, canonical: (text) => (isValid(text) ? text : null) }))
    warnOnce(`--${flag}: ${message}`);
}
