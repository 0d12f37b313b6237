/** The cluster's encrypted secrets in the infra etcd. */
import { RegentError } from '../../domain/errors.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { unchangedGuard, type StoreConnection } from './connection.ts';
import type { FencedWrites } from './fenced-writes.ts';
import { markBound, type SealingKey } from './key-file.ts';
import { isBoundSecret, openSecret, sealSecret } from './secrets.ts';

export function createSecretStore(connection: StoreConnection, { write }: FencedWrites): Pick<ClusterStore, 'secret' | 'replaceSecret'> {
  const { clusterName, etcd, key, keyFile, mirror, readOnly, checkFormat, readKey, unreachable } = connection;
  /** Only the first attempt, at the daemon's start, may wait for the key file's mount. */
  let hasTriedMark = false;

  /** Returns the encryption key. First migrates any unbound secrets, in one transaction. */
  async function sealingKey(): Promise<SealingKey> {
    await checkFormat();
    for (;;) {
      const sealing = readKey(keyFile);
      if (sealing.isBound || readOnly) return sealing;
      const { keys } = await etcd.list(key.secrets).catch(unreachable);
      const unbound = keys.filter(({ value }) => !isBoundSecret(value));
      const resealed = unbound.map(({ key: path, value }) => {
        const place = { clusterName, name: path.slice(key.secrets.length) };
        return { put: path, value: sealSecret(sealing, openSecret(sealing, value, place), place) };
      });
      const unchanged = unbound.map(({ key: path, modRevision }) => ({ key: path, modRevision }));
      if (unbound.length > 0 && !(await etcd.transaction(unchanged, resealed).catch(unreachable))) continue;
      if (!hasTriedMark) markBound(keyFile);
      hasTriedMark = true;
      return sealing;
    }
  }

  return {
    async secret(name, create) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      const place = { clusterName, name };
      for (;;) {
        const stored = await etcd.get(path).catch(unreachable);
        if (stored !== null) {
          const secret = openSecret(sealing, stored.value, place);
          // Mirror the secret so that it is restored if deleted. A regenerated one would differ from what running processes use.
          mirror.recordWritten([{ put: path, value: stored.value }]);
          return secret;
        }
        const known = mirror.get(path);
        if (known !== null) return openSecret(sealing, known, place);
        const created = await create();
        if (readOnly) throw new RegentError('REGENT_NOT_UP', `${clusterName} has no secret ${name}`);
        await etcd
          .transaction([unchangedGuard(path, stored)], [{ put: path, value: sealSecret(sealing, created, place) }])
          .catch(unreachable);
      }
    },

    async replaceSecret(name, secret) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      // Forget the old value first, or it could be restored while the new one is being written.
      mirror.forgetDeleted([{ delete: path }]);
      await write([{ put: path, value: sealSecret(sealing, secret, { clusterName, name }) }]);
    },
  };
}
