/** Settings are saved only once their rollout has succeeded, so that a cluster never boots with untested ones. */
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse, stringify } from 'yaml';
import { ApiClient } from '../../../api/client.ts';
import { toSpec, type ContainerSettings } from '../../../domain/changes/changes.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { writeDurably } from '../../../util/files.ts';
import { readDescription, clusterPaths, writeDescription } from '../description.ts';
import { removeOtherArchives } from '../docker/image-archives.ts';
import { pruneImages } from '../docker/images.ts';
import { withLock } from '../../../util/lock.ts';
import { readDaemonConfig, readSavedSettings, writeSavedSettings, type SettingValues } from '../settings/saved-settings.ts';
import { pendingChangeFile } from './watch.ts';
import { defaultsOf, pickValues } from '../../../domain/settings/effective.ts';

/** Values by flag; `null` removes a setting. */
export type Patch = Readonly<Record<string, string | null>>;

export interface SettingsUpdate {
  readonly saved: Patch;
  readonly daemon: Patch;
  readonly imageInputs?: SettingValues;
}

interface PendingChange extends SettingsUpdate {
  readonly rolloutId: number;
  readonly to: ContainerSettings;
}

/** A rollout that has not started by then never will: its command was interrupted before the request. */
const startsWithinMs = 60_000;

const locked = <T>(name: string, work: () => Promise<T>): Promise<T> => withLock(`the settings of ${name}`, 60_000, work);

export function recordPendingChange(name: string, change: PendingChange): Promise<void> {
  return locked(name, () => Promise.resolve(writeDurably(pendingChangeFile(name), JSON.stringify(change), 0o600)));
}

/** Saves or discards the pending change. Resolves to false while its outcome is open. */
export function settlePendingChange(name: string): Promise<boolean> {
  return locked(name, async () => {
    const file = pendingChangeFile(name);
    const cluster = readDescription(name);
    if (cluster === null || !existsSync(file)) return true;
    const pending = JSON.parse(readFileSync(file, 'utf8')) as PendingChange;
    const { rollout, applied, frameworkId } = await new ApiClient({ socket: join(cluster.runDir, 'daemon.sock') }).status();
    const mayStart = (rollout?.id ?? 0) < pending.rolloutId && Date.now() - statSync(file).mtimeMs < startsWithinMs;
    // A daemon that has not loaded its state reports no framework.
    if (applied === undefined || frameworkId === null || mayStart || isActive(rollout)) return false;
    if (isDeepStrictEqual(toSpec(applied), toSpec(pending.to))) {
      writeDescription({ ...cluster, image: applied.image });
      write(name, pending);
    }
    if (rollout?.id === pending.rolloutId) {
      await pruneImages(cluster, applied.image);
      removeOtherArchives(name, applied.image);
    }
    rmSync(file);
    return true;
  });
}

export function saveSettings(name: string, update: SettingsUpdate): Promise<void> {
  return locked(name, () => Promise.resolve(write(name, update)));
}

function write(name: string, { saved, daemon, imageInputs }: SettingsUpdate): void {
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
