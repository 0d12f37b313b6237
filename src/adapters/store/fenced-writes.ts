/** Writes that succeed only while this daemon holds the lock, and the repair of keys that another client changed. */
import type { KeyValue, Operation } from '../../clients/etcd-json.ts';
import { RegentError } from '../../domain/errors.ts';
import { asItStands, type StoreConnection } from './connection.ts';
import type { DaemonLock } from './daemon-lock.ts';
import type { TamperCheck } from './tamper-check.ts';

export interface FencedWrites {
  /** @throws {RegentError} `REGENT_DEPOSED`, in which case nothing was written */
  readonly write: (operations: readonly Operation[]) => Promise<void>;
  readonly standingInCharge: () => Promise<readonly KeyValue[] | null>;
  readonly restore: () => Promise<void>;
}

export function createFencedWrites(
  { etcd, key, mirror, prefix, unreachable }: StoreConnection,
  lock: DaemonLock,
  { isSpoilt }: TamperCheck,
): FencedWrites {
  async function write(operations: readonly Operation[]): Promise<void> {
    mirror.forgetDeleted(operations);
    const isWritten = (): Promise<boolean> =>
      etcd
        .transaction([{ key: key.daemon, createRevision: lock.require().createRevision }], operations)
        .then((revision) => revision !== null, unreachable);
    // The key may have been deleted by other hands: then it is this daemon's again, and the write is tried once more.
    if (!(await isWritten()) && ((await standingInCharge()) === null || !(await isWritten())))
      throw new RegentError('REGENT_DEPOSED', 'another daemon is active, so nothing was written');
    mirror.noteWritten(operations);
  }

  /**
   * Whether the daemon's key stands as this daemon wrote it. Where other hands deleted or changed it while the lease lives, it is written
   * again, if nothing else was written by another daemon meanwhile; else this daemon's charge is over.
   *
   * @returns what was found in the infra etcd; `null` where the charge is over
   */
  async function standingInCharge(): Promise<readonly KeyValue[] | null> {
    const held = lock.require();
    const { keys } = await etcd.list(prefix).catch(unreachable);
    if (lock.charge !== held) return lock.charge === null ? null : keys;
    const standing = keys.find(({ key: path }) => path === key.daemon);
    if (standing?.value === held.holder) {
      // Another write of this daemon may have put it back already.
      if (standing.createRevision !== held.createRevision) lock.charge = { ...held, createRevision: standing.createRevision };
      return keys;
    }
    const isOwn = standing === undefined || standing.createRevision === held.createRevision;
    const known = keys.filter((kept) => isMirrored(kept.key) && !isSpoilt(kept));
    if (!isOwn || !mirror.isWhatStands(known)) {
      lock.lose(`the key ${key.daemon} is gone from the infra etcd, and another daemon has written there since`);
      return null;
    }
    const isBack = await etcd
      .transaction([asItStands(key.daemon, standing ?? null)], [{ put: key.daemon, value: held.holder, lease: held.lease }])
      .catch(unreachable);
    if (isBack !== null) lock.onRestored([key.daemon]);
    // Another write of this daemon may have been quicker: what counts is whose key stands now.
    const now = await etcd.get(key.daemon).catch(unreachable);
    if (lock.charge !== held) return lock.charge === null ? null : keys;
    if (now?.value !== held.holder) return null;
    lock.charge = { ...held, createRevision: now.createRevision };
    return keys;
  }

  /** Keys that only the daemon in charge writes. */
  const isMirrored = (path: string): boolean =>
    [key.frameworkId, key.names, key.exposure, key.orders, key.rollout].includes(path) || path.startsWith(key.intents);

  /** A sealed secret can be read by its owner only, so that another value than the one that is known is as good as none. */
  const isExchanged = ({ key: path, value }: { readonly key: string; readonly value: string }): boolean =>
    path.startsWith(key.secrets) && value !== mirror.get(path);

  /** Puts back what other hands deleted, exchanged, or made unreadable: only the daemon in charge writes there. */
  async function restore(): Promise<void> {
    const keys = await standingInCharge();
    if (keys === null) return;
    const corrupt = keys.filter((standing) => mirror.get(standing.key) !== null && (isSpoilt(standing) || isExchanged(standing)));
    const missing = mirror.missing(new Set(keys.map((standing) => standing.key)));
    const restored: string[] = [];
    for (const { key: path, value } of [
      ...missing,
      ...corrupt.map((standing) => ({ ...standing, value: mirror.get(standing.key) ?? '' })),
    ]) {
      if (lock.charge === null) return;
      const standing = corrupt.find((candidate) => candidate.key === path);
      const isBack = await etcd.transaction(
        [{ key: key.daemon, createRevision: lock.charge.createRevision }, asItStands(path, standing ?? null)],
        [{ put: path, value }],
      );
      // Deleted by this daemon meanwhile.
      if (mirror.get(path) === null) await write([{ delete: path }]);
      else if (isBack) restored.push(path);
    }
    if (restored.length > 0) lock.onRestored(restored);
  }

  return { write, standingInCharge, restore };
}
