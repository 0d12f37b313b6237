/**
 * The settings that take effect at once. They change first, but are saved only with the rest of their change. A rollback returns to the
 * saved values, so it keeps whatever another `apply` has completed since.
 */
import { applyChange } from '../../../api/routes/rollout.ts';
import type { Patch } from '../../../domain/changes/local-plan.ts';
import { readSettings } from '../../../domain/settings.ts';
import { valuesOf } from '../../../domain/settings/effective.ts';
import { recordedFolders, type DataFolder } from '../../../storage/data-folders/folder.ts';
import { upkeepLockWaitMs, withLock } from '../../../util/lock.ts';
import { chooseDataFolders } from '../../../storage/data-folders/choose.ts';
import { changeOf } from '../../../operations/change-request.ts';
import { statusWithRetry } from '../../../operations/rollout.ts';
import { localApi } from '../access/api.ts';
import { readClusterFiles } from '../access/cluster-files.ts';
import { showDataFolders } from '../agents/data-folders.ts';
import { clusterPaths } from '../description.ts';
import { readSavedSettings } from '../settings/saved-settings.ts';
import { saveSettings } from './save-settings.ts';

export interface LiveChange {
  /** The new values, as the daemon gets them and as they are saved. */
  readonly daemon: Patch;
  readonly saved: Patch;
  /** Set if `data` is among them. */
  readonly folders?: Readonly<Record<'from' | 'to', readonly DataFolder[]>>;
}

/** Resolves to the daemon's warnings. */
export async function setLive(name: string, live: LiveChange, side: 'from' | 'to'): Promise<readonly string[]> {
  const { cluster, settings: config } = readClusterFiles(name);
  const saved = readSavedSettings(clusterPaths(name), cluster);
  const flags = Object.keys(live.daemon);
  const values = flags.map((flag) => [
    flag,
    (side === 'to' ? live.daemon[flag] : (saved.settings[flag] ?? saved.defaults?.[flag])) ?? undefined,
  ]);
  const settings = readSettings([{ place: (flag) => `the setting ${flag}`, values: { ...config, ...Object.fromEntries(values) } }]);
  await saveSettings(name, { saved: {}, daemon: Object.fromEntries(flags.map((flag) => [flag, valuesOf(settings)[flag] ?? null])) });
  if (live.folders !== undefined) {
    const known = [...live.folders.from, ...recordedFolders(clusterPaths(name))];
    const folders = side === 'to' ? live.folders.to : await chooseDataFolders(settings, known, { isConfirmed: false });
    await withLock(name, upkeepLockWaitMs, () => showDataFolders(cluster, folders));
  }
  const change = changeOf(settings, (flag) => flags.includes(flag));
  if (Object.keys(change).length === 0) return [];
  // An interrupted change may have been restarting the daemon.
  await statusWithRetry(localApi(name));
  return (await localApi(name).call(applyChange, change)).warnings;
}

/** The values to save: those that no later `apply` has replaced. */
export function liveToSave(name: string, live: LiveChange | undefined): Patch {
  const { settings: config } = readClusterFiles(name);
  return Object.fromEntries(Object.entries(live?.saved ?? {}).filter(([flag]) => (live?.daemon[flag] ?? '') === (config[flag] ?? '')));
}
