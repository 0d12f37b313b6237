/** Writes the settings of a running cluster: those for the next start, and the daemon's configuration. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { Patch } from '../../../domain/changes/local-plan.ts';
import { defaultsOf, pickValues } from '../../../domain/settings/effective.ts';
import { writeDurably } from '../../../util/files.ts';
import { withLock } from '../../../util/lock.ts';
import { clusterPaths, readDescription } from '../description.ts';
import { readDaemonConfig, readSavedSettings, writeSavedSettings, type SettingValues } from '../settings/saved-settings.ts';

export interface SettingsUpdate {
  readonly saved: Patch;
  readonly daemon: Patch;
  readonly imageInputs?: SettingValues;
}

/** Guards the settings and the record of a pending rollout. */
export const withSettings = <T>(name: string, work: () => T | Promise<T>): Promise<T> =>
  withLock(`the settings of ${name}`, 60_000, async () => work());

export const saveSettings = (name: string, update: SettingsUpdate): Promise<void> => withSettings(name, () => writeSettings(name, update));

/** Needs `withSettings`. */
export function writeSettings(name: string, { saved, daemon, imageInputs }: SettingsUpdate): void {
  const folders = clusterPaths(name);
  const before = readSavedSettings(folders, readDescription(name));
  const config = join(folders.run, 'regent.yaml');
  writeDurably(config, stringify(patched(parse(readFileSync(config, 'utf8')) as Record<string, unknown>, daemon)), 0o600);
  const settings = patched(before.settings, saved);
  const effective = readDaemonConfig(folders) ?? {};
  const taken = pickValues(defaultsOf(effective, settings), ({ flag }) => flag in saved);
  const defaults = before.defaults && { ...pickValues(before.defaults, ({ flag }) => !(flag in saved)), ...taken };
  const addresses = { ...before.addresses, ...pickValues(effective, ({ flag }) => flag === 'inspect' && flag in saved) };
  writeSavedSettings(folders, { ...before, settings, addresses, ...(defaults && { defaults }), ...(imageInputs && { imageInputs }) });
}

function patched<T>(values: Readonly<Record<string, T>>, patch: Patch): Record<string, T | string> {
  return Object.fromEntries(Object.entries({ ...values, ...patch }).filter((entry): entry is [string, T | string] => entry[1] !== null));
}
