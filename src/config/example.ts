/** A setting as it appears in an example file. */
import { stringify } from 'yaml';
import type { SettingSpec } from '../domain/settings.ts';

/** Its description as a comment, and then its line. Without a value, the line is commented out and shows the default or a placeholder. */
export function exampleEntry({ flag, placeholder, help, allowed, fallback }: SettingSpec, value?: unknown): string {
  const shown = value ?? fallback;
  const text = shown === undefined ? placeholder || 'true' : stringify(shown, { collectionStyle: 'flow', flowCollectionPadding: false });
  return `# ${help}\n# (${allowed})\n${value === undefined ? '#' : ''}${flag}: ${text.trim()}\n`;
}
