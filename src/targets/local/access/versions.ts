import { readUpgradeRecord } from '../upgrade/record.ts';
import { runningVersion } from '../versions/running.ts';
import { commandVersion } from '../../../provision/versions/manifest.ts';

export function localVersions(name: string): { version: string | null; commandVersion: string; upgradingTo: string | null } {
  return { version: runningVersion(name), commandVersion: commandVersion(), upgradingTo: readUpgradeRecord(name)?.to ?? null };
}
