/** Warnings about input that is accepted, but may not mean what the user thinks. */
import { ambiguitiesOf } from '../domain/settings/ambiguities.ts';
import type { SettingSpec } from '../domain/settings.ts';
import { printable } from '../util/output.ts';

type Setting = Pick<SettingSpec, 'flag' | 'placeholder' | 'read' | 'normalize'>;

const warned = new Set<string>();

/** A command reads its settings several times. */
export function warnOnce(message: string): void {
  if (!warned.has(message)) process.stderr.write(printable(`regent: warning: ${message}\n`));
  warned.add(message);
}

/** The warnings about a setting's value. An invalid value has none, because it is refused. */
export function doubtsAbout({ flag, placeholder, read, normalize }: Setting, typed: string, taken: string): readonly string[] {
  if (read(taken) === null) return [];
  const canonical = (text: string): string | null => [text, normalize?.(text) ?? text].find((each) => read(each) !== null) ?? null;
  return ambiguitiesOf({ flag, placeholder, typed: typed.trim(), taken, canonical });
}
