import { readUpgradeRecord } from '../upgrade/record.ts';
import { commandVersion, runningVersion } from '../versions/running.ts';

export function localVersions(name: string): { version: string | null; commandVersion: string; upgradingTo: string | null } {
  return { version: runningVersion(name), commandVersion: commandVersion(), upgradingTo: readUpgradeRecord(name)?.to ?? null };
}
