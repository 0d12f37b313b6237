import type { EffectiveSetting } from '../../src/domain/settings/origins.ts';

/** The values that `regent config` prints, by key. @param ignored the keys to leave out */
export async function effectiveValues(
  regent: (command: string, ...args: string[]) => Promise<string>,
  ignored = /^$/,
): Promise<Readonly<Record<string, string | null>>> {
  const { settings } = JSON.parse(await regent('config', '--json')) as { settings: readonly EffectiveSetting[] };
  return Object.fromEntries(settings.filter(({ key }) => !ignored.test(key)).map(({ key, value }) => [key, value]));
}
