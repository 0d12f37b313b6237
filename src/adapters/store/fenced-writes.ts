/** Writes that succeed only while this daemon holds the lock, and the repair of keys that another client changed. */
import type { KeyValue, Operation } from '../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { unchangedGuard, type StoreConnection } from './connection.ts';
import type { StoreLock } from './daemon-lock.ts';
import { listState } from './list-state.ts';
import type { TamperCheck } from './tamper-check.ts';

export interface FencedWrites {
  /** @throws {RegentError} `REGENT_DEPOSED`, in which case nothing was written */
  readonly write: (operations: readonly Operation[]) => Promise<void>;
  readonly verifyLockAndList: () => Promise<readonly KeyValue[] | null>;
  readonly restore: () => Promise<void>;
}

export function createFencedWrites(
  { etcd, key, mirror, prefix, unreachable }: StoreConnection,
  lock: StoreLock,
  { isTampered }: TamperCheck,
): FencedWrites {
  async function write(operations: readonly Operation[]): Promise<void> {
    mirror.forgetDeleted(operations);
    const isWritten = (): Promise<boolean> =>
      etcd
        .transaction([{ key: key.daemon, createRevision: lock.require().createRevision }], operations)
        .then((revision) => revision !== null, unreachable);
    // Another client may have deleted the lock key. If this daemon can restore it, the write is retried once.
    if (!(await isWritten()) && ((await verifyLockAndList()) === null || !(await isWritten())))
      throw new RegentError('REGENT_DEPOSED', 'another daemon is active, so nothing was written');
    mirror.recordWritten(operations);
  }

  /**
   * Verifies that this daemon still holds the lock. If another client deleted or overwrote the lock key while the lease is alive, the key
   * is restored, unless another daemon has written to the store since. In that case, this daemon is deposed.
   *
   * @returns all of the cluster's keys; `null` if this daemon no longer holds the lock
   */
  async function verifyLockAndList(): Promise<readonly KeyValue[] | null> {
    const held = lock.require();
    const { keys } = await listState(etcd, prefix).catch(unreachable);
    if (lock.charge !== held) return lock.charge === null ? null : keys;
    const entry = keys.find(({ key: path }) => path === key.daemon);
    if (entry?.value === held.holder) {
      // A concurrent write of this daemon may already have restored the key, with a new create revision.
      if (entry.createRevision !== held.createRevision) lock.charge = { ...held, createRevision: entry.createRevision };
      return keys;
    }
    const isOwn = entry === undefined || entry.createRevision === held.createRevision;
    const known = keys.filter((kept) => isMirrored(kept.key) && !isTampered(kept));
    if (!isOwn || !mirror.matchesStored(known)) {
      lock.lose(`the key ${key.daemon} is gone from the infra etcd, and another daemon has written there since`);
      return null;
    }
    const restoredAt = await etcd
      .transaction([unchangedGuard(key.daemon, entry ?? null)], [{ put: key.daemon, value: held.holder, lease: held.lease }])
      .catch(unreachable);
    if (restoredAt !== null) lock.onRestored([key.daemon]);
    // A concurrent write of this daemon may have restored the key first, so the stored value decides, not the transaction's result.
    const current = await etcd.get(key.daemon).catch(unreachable);
    if (lock.charge !== held) return lock.charge === null ? null : keys;
    if (current?.value !== held.holder) return null;
    lock.charge = { ...held, createRevision: current.createRevision };
    return keys;
  }

  /** Whether only the active daemon writes this key. */
  const isMirrored = (path: string): boolean =>
    [key.frameworkId, key.names, key.route, key.commands, key.rollout].includes(path) || path.startsWith(key.intents);

  /** A sealed secret cannot be validated here, so any value other than the mirrored one counts as corrupt. */
  const isReplacedSecret = ({ key: path, value }: { readonly key: string; readonly value: string }): boolean =>
    path.startsWith(key.secrets) && value !== mirror.get(path);

  /** Restores the keys that another client deleted, replaced or corrupted. Only the active daemon may write them. */
  async function restore(): Promise<void> {
    const keys = await verifyLockAndList();
    if (keys === null) return;
    const corrupt = keys.filter((entry) => mirror.get(entry.key) !== null && (isTampered(entry) || isReplacedSecret(entry)));
    const missing = mirror.missing(new Set(keys.map((entry) => entry.key)));
    const restored: string[] = [];
    for (const { key: path, value } of [...missing, ...corrupt.map((entry) => ({ ...entry, value: mirror.get(entry.key) ?? '' }))]) {
      if (lock.charge === null) return;
      const entry = corrupt.find((candidate) => candidate.key === path);
      const restoredAt = await etcd.transaction(
        [{ key: key.daemon, createRevision: lock.charge.createRevision }, unchangedGuard(path, entry ?? null)],
        [{ put: path, value }],
      );
      // This daemon deleted the key meanwhile, so undo the restore.
      if (mirror.get(path) === null) await write([{ delete: path }]);
      else if (restoredAt) restored.push(path);
    }
    if (restored.length > 0) lock.onRestored(restored);
  }

  return { write, verifyLockAndList, restore };
}
