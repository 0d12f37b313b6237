import { readUpgradeRecord } from '../../local/upgrade/record.ts';
import { commandVersion, runningVersion } from '../../local/versions/running.ts';

export function localVersions(name: string): { version: string | null; commandVersion: string; upgradingTo: string | null } {
  return { version: runningVersion(name), commandVersion: commandVersion(), upgradingTo: readUpgradeRecord(name)?.to ?? null };
}
