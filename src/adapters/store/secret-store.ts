/** The cluster's encrypted secrets in the infra etcd. */
import { RegentError } from '../../domain/errors.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import { asItStands, type StoreConnection } from './connection.ts';
import type { FencedWrites } from './fenced-writes.ts';
import { markBound, type SealingKey } from './key-file.ts';
import { isBoundSecret, openSecret, sealSecret } from './secrets.ts';

export function createSecretStore(connection: StoreConnection, { write }: FencedWrites): Pick<ClusterStore, 'secret' | 'replaceSecret'> {
  const { clusterName, etcd, key, keyFile, mirror, readOnly, checkFormat, readKey, unreachable } = connection;

  /** The key of the secrets; those that the version before sealed, bound to nothing, are sealed anew before, all in one write. */
  async function sealingKey(): Promise<SealingKey> {
    await checkFormat();
    for (;;) {
      const sealing = readKey(keyFile);
      if (sealing.isBound || readOnly) return sealing;
      const { keys } = await etcd.list(key.secrets).catch(unreachable);
      const loose = keys.filter(({ value }) => !isBoundSecret(value));
      const sealedAnew = loose.map(({ key: path, value }) => {
        const place = { clusterName, name: path.slice(key.secrets.length) };
        return { put: path, value: sealSecret(sealing, openSecret(sealing, value, place), place) };
      });
      const unchanged = loose.map(({ key: path, modRevision }) => ({ key: path, modRevision }));
      if (loose.length > 0 && !(await etcd.transaction(unchanged, sealedAnew).catch(unreachable))) continue;
      markBound(keyFile);
      return sealing;
    }
  }

  return {
    async secret(name, create) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      const place = { clusterName, name };
      for (;;) {
        const standing = await etcd.get(path).catch(unreachable);
        if (standing !== null) {
          const secret = openSecret(sealing, standing.value, place);
          // Lost, it would be made anew, and what runs would know the old one.
          mirror.noteWritten([{ put: path, value: standing.value }]);
          return secret;
        }
        const known = mirror.get(path);
        if (known !== null) return openSecret(sealing, known, place);
        const made = await create();
        if (readOnly) throw new RegentError('REGENT_NOT_UP', `${clusterName} has no secret ${name}`);
        await etcd.transaction([asItStands(path, standing)], [{ put: path, value: sealSecret(sealing, made, place) }]).catch(unreachable);
      }
    },

    async replaceSecret(name, secret) {
      const sealing = await sealingKey();
      const path = `${key.secrets}${name}`;
      // Else the old one could be put back while the new one is written.
      mirror.forgetDeleted([{ delete: path }]);
      await write([{ put: path, value: sealSecret(sealing, secret, { clusterName, name }) }]);
    },
  };
}
