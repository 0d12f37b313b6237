/** What the converger has installed on a host. A file or unit is listed before it is created, and until it is gone. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { installFile } from '../../../util/files.ts';
import type { HostPaths } from '../paths.ts';

/** Hashes of what a unit was last started and reloaded with. Empty while that action is due. */
export interface Fingerprints {
  readonly restart: string;
  readonly reload: string;
}

export interface LedgerEntry {
  readonly files: readonly string[];
  readonly units: Readonly<Record<string, Fingerprints>>;
}

const ledgerPath = ({ config }: HostPaths): string => join(config, 'ledger.json');

/** The ledger's entries, by part name. */
export function readLedger(paths: HostPaths): Readonly<Record<string, LedgerEntry>> {
  return existsSync(ledgerPath(paths)) ? (JSON.parse(readFileSync(ledgerPath(paths), 'utf8')) as Record<string, LedgerEntry>) : {};
}

/** `undefined` removes the entry. */
export function writeLedger(paths: HostPaths, part: string, entry: LedgerEntry | undefined): void {
  const ledger = readLedger(paths);
  if (!isDeepStrictEqual(ledger[part], entry)) installFile(ledgerPath(paths), JSON.stringify({ ...ledger, [part]: entry }));
}
