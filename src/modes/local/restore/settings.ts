/** The settings of a restored local cluster: those of its original, as far as this machine allows. */
import { existsSync } from 'node:fs';
import { parseInspect, type SettingSpec } from '../../../domain/settings.ts';
import { impliedValues } from '../../../domain/settings/effective.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { succeeds } from '../../../util/attempt.ts';
import { warn, type Output } from '../../../util/output.ts';
import { isPortFree } from '../../../util/ports.ts';
import type { RestoreJob } from '../../../operations/backup/restore-job.ts';
import { savedSpecs, type SavedSettings, type SettingValues } from '../settings/saved-settings.ts';
import { checkPool } from '../settings/settings.ts';

/** The settings of `run` that describe the site's own Mesos, network and storage. */
const siteFlags = /^(mesos.*|containerizer|image|pool|storage.*|stall-ms)$/;

/**
 * Returns the settings to save, and warns of each that is dropped.
 *
 * @param relocated the backup's settings, with the paths of this machine
 * @param given the settings that the operator names for the restore
 */
export async function settingsToRestore(
  { name, manifest }: Pick<RestoreJob, 'name' | 'manifest'>,
  relocated: SettingValues,
  given: SettingValues,
  output: Output,
): Promise<Required<Pick<SavedSettings, 'settings' | 'defaults'>>> {
  const values = { ...(manifest.defaults ?? impliedValues), ...relocated };
  const settings: Record<string, string> = {};
  const defaults: Record<string, string> = {};
  for (const spec of savedSpecs) {
    const { flag } = spec;
    const value = values[flag];
    if (value === undefined || (manifest.deployment === 'run' && siteFlags.test(flag))) continue;
    // In a backup without `defaults`, this setting was saved but not in effect.
    if (flag === 'storage' && manifest.defaults === undefined) continue;
    if (flag === 'storage-size' && (given['storage'] ?? values['storage']) !== replicated) continue;
    if (await isAvailable(name, spec, value)) (flag in relocated ? settings : defaults)[flag] = value;
    else if (!(flag in given)) warn(output, `dropping the setting ${flag}, because ${value} is not available on this machine`);
  }
  return { settings, defaults };
}

async function isAvailable(name: string, { flag, placeholder }: SettingSpec, value: string): Promise<boolean> {
  if (flag === 'pool') return succeeds(Promise.try(checkPool, name, value));
  const address = placeholder === 'ADDRESS:PORT' ? parseInspect(value)?.address : undefined;
  return address === undefined ? !['image', 'calico-bin'].includes(flag) || existsSync(value) : isPortFree(address, 0);
}
