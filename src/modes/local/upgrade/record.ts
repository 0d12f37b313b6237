/**
 * The record of an unfinished rolling upgrade. It is in the run folder, so `down` or a reboot discards it: the cluster then starts from
 * a single version.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Progress } from '../../../domain/changes/local-plan.ts';
import { writeDurably } from '../../../util/files.ts';
import { clusterPaths } from '../description.ts';

export interface UpgradeRecord extends Progress {
  /** Ids of the versioned copies. */
  readonly from: string;
  readonly to: string;
  /** The service scripts and CNI files of the old version, by path. */
  readonly previousFiles: Readonly<Record<string, string>>;
}

/**
 * The record to continue with. An unfinished upgrade to another version is redirected, and still rolls back to its own origin.
 *
 * @param running describes the cluster as it is now
 */
export function recordFor(
  to: string,
  unfinished: UpgradeRecord | null,
  running: Pick<UpgradeRecord, 'from' | 'previousFiles'>,
): UpgradeRecord {
  if (unfinished?.to === to) return unfinished;
  const { from, previousFiles } = unfinished?.step === 'commit' ? { ...running, from: unfinished.to } : (unfinished ?? running);
  return { from, to, previousFiles, step: 'services' };
}

export const upgradeRecordFile = (name: string): string => join(clusterPaths(name).run, 'upgrade.json');

export function readUpgradeRecord(name: string): UpgradeRecord | null {
  const file = upgradeRecordFile(name);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as UpgradeRecord) : null;
}

/** `null` deletes the record. */
export function writeUpgradeRecord(name: string, record: UpgradeRecord | null): void {
  if (record === null) rmSync(upgradeRecordFile(name), { force: true });
  else writeDurably(upgradeRecordFile(name), JSON.stringify(record), 0o600);
}

/** Exists from the moment that an upgrade by restart suspends the service until the cluster has started again. */
export const restartMarker = (name: string): string => join(clusterPaths(name).state, 'upgrade-restart');

/** The lock that an upgrade, or an `apply` that restarts services, holds from its start to its end. */
export const upgradeLock = (name: string): string => `the upgrade of ${name}`;
