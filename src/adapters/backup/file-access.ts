/** Reads and changes the owners and ACLs of files. Node cannot access extended attributes, so a Python program does. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { AccountKind } from '../../domain/containers/id-map.ts';
import { MachineError } from '../../domain/errors.ts';
import { resultOf } from '../../util/process.ts';

/** For each id in an archive, the id with which the new folder's mount shows the same account. */
export interface IdTranslation extends Readonly<Record<AccountKind, Readonly<Record<string, number>>>> {
  /** Describes the accounts that this host lacks. */
  readonly missing: readonly string[];
  /** Every file gets the folder's owner and group, and keeps its mode. */
  readonly ignoresOwners?: true;
  /** A file without an ACL inherits the new folder's default ACL. */
  readonly inheritsAcl?: true;
}

/** Runs file_access.py, which describes the arguments. */
export async function fileAccess(args: readonly string[], ids?: IdTranslation, signal?: AbortSignal): Promise<string> {
  const child = spawn('python3', ['-IBS', join(import.meta.dirname, 'file_access.py'), ...args], { signal });
  const { exitCode, stdout, stderr } = await resultOf(child, { input: JSON.stringify(ids), timeoutMs: Infinity });
  if (exitCode !== 0) throw new MachineError(`cannot read or set the files' owners and ACLs: ${stderr.trim().slice(-300)}`);
  return stdout;
}

/** Translates the access rights that earlier versions and deleted files return with. @param share a new copy that only root can reach */
export async function translateHistory(share: string, ids: IdTranslation): Promise<void> {
  if (ids.ignoresOwners !== true) await fileAccess(['translate-history', share], ids);
}
