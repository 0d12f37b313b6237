/**
 * The record of a rollout that needs no restart. The daemon carries it out without the command, and any later process saves its outcome.
 * Its settings are saved only if it has succeeded, so that a cluster never boots with untested ones.
 */
import { rmSync, statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { toSpec, type ContainerSettings } from '../../../domain/changes/changes.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { tryReadJson, writeDurably } from '../../../util/files.ts';
import { localApi } from '../access/api.ts';
import { readDescription, writeDescription, type LocalCluster } from '../description.ts';
import { removeOtherImages } from '../docker/images.ts';
import { liveToSave, setLive, type LiveChange } from './live.ts';
import { withSettings, writeSettings, type SettingsUpdate } from './save-settings.ts';
import { pendingChangeFile } from './watch.ts';

interface PendingChange extends SettingsUpdate {
  readonly rolloutId: number;
  readonly to: ContainerSettings;
  readonly live?: LiveChange;
}

/** A rollout that has not started by then never will: its command was interrupted before the request. */
const startsWithinMs = 60_000;

/** This supersedes any earlier record, whose rollout has failed or never began. */
export async function recordPendingChange(name: string, change: PendingChange): Promise<void> {
  await discardPendingChange(name);
  await withSettings(name, () => writeDurably(pendingChangeFile(name), JSON.stringify(change), 0o600));
}

export async function discardPendingChange(name: string): Promise<void> {
  const live = tryReadJson<PendingChange>(pendingChangeFile(name))?.live;
  if (live !== undefined) await setLive(name, live, 'from');
  await withSettings(name, () => rmSync(pendingChangeFile(name), { force: true }));
}

/** Saves or undoes the pending change. Resolves to false while its outcome is open. */
export async function settlePendingChange(name: string): Promise<boolean> {
  const file = pendingChangeFile(name);
  const pending = tryReadJson<PendingChange>(file);
  if (pending === null || readDescription(name) === null) return true;
  const { rollout, applied, frameworkId } = await localApi(name).status();
  const ageMs = Date.now() - (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0);
  const mayStart = (rollout?.id ?? 0) < pending.rolloutId && ageMs < startsWithinMs;
  // A daemon that has not loaded its state reports no framework.
  if (applied === undefined || frameworkId === null || mayStart || isActive(rollout)) return false;
  const isApplied = isDeepStrictEqual(toSpec(applied), toSpec(pending.to));
  if (!isApplied && pending.live !== undefined) await setLive(name, pending.live, 'from');
  return withSettings(name, async () => {
    const [cluster, current] = [readDescription(name), tryReadJson(file)];
    if (cluster === null || !isDeepStrictEqual(current, pending)) return current === null;
    if (isApplied) saveRollout(cluster, { ...pending, saved: { ...pending.saved, ...liveToSave(name, pending.live) } }, applied.image);
    if (rollout?.id === pending.rolloutId) await removeOtherImages(cluster, applied.image);
    rmSync(file);
    return true;
  });
}

/** Needs `withSettings`. */
export function saveRollout(cluster: LocalCluster, update: SettingsUpdate, image: string): void {
  writeDescription({ ...cluster, image });
  writeSettings(cluster.name, update);
}
