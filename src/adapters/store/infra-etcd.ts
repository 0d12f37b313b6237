import { UsageError } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import type { EtcdServers } from '../clients/etcd-json.ts';
import { readSecretFile, readSettingFile } from '../setting-files.ts';

/**
 * Validates the settings for the infra etcd and returns its connection options. The client rereads the files when they change.
 *
 * @throws {UsageError} if a file is unreadable, or if other users can access a secret file
 */
export function infraEtcdFrom(
  endpoints: readonly string[],
  settings: Pick<Settings, `infraEtcd${'Ca' | 'Cert' | 'Key' | 'Login'}`>,
): EtcdServers {
  const { infraEtcdCa: ca, infraEtcdCert: cert, infraEtcdKey: key, infraEtcdLogin: login } = settings;
  if ((cert === undefined) !== (key === undefined))
    throw new UsageError('infra-etcd-cert and infra-etcd-key must be set together', { next: 'Give both, or neither.' });
  if (ca !== undefined) readSettingFile(ca, 'infra-etcd-ca');
  if (cert !== undefined) readSettingFile(cert, 'infra-etcd-cert');
  if (key !== undefined) readSecretFile(key, 'infra-etcd-key');
  if (login !== undefined && !/^[^:\s]+:./.test(readSecretFile(login, 'infra-etcd-login')))
    throw new UsageError(`infra-etcd-login: ${login} does not contain USER:PASSWORD`, {
      next: 'Write the name and the password of an etcd user into it, with a colon between them.',
    });
  return { endpoints, ca, cert, key, login };
}
