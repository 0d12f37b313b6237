/**
 * The CA of the cluster etcd, which accepts only its members and programs that have the daemon's key file. The CA is a secret in the store.
 * Member certificates are renewed together with the SSH certificates, and etcd reloads them at each handshake.
 */
import { RegentError } from '../../domain/errors.ts';
import { etcdNameOf } from '../../domain/etcd/membership.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import type { Node } from '../../ports/node-shell.ts';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate, type TlsAccess } from '../tls/authority.ts';

export interface EtcdAuthority {
  /** PEM. */
  readonly certificate: string;
  /** The CA's private key, which must stay secret. */
  readonly privateKey: string;
  /** Issues a member's server and peer certificate. Returns the certificate and its private key as one PEM text. */
  issueMember(node: Node, account?: string): string;
  /** Issues a client certificate for etcd's root account. The caller holds the CA, so this grants nothing new. */
  issueClient(): TlsAccess;
}

/**
 * etcd uses a certificate's common name as the account. The server's own certificate must not name an account, because the JSON gateway
 * presents it for unauthenticated requests.
 */
export const rootAccount = 'root';

/** A member's certificate cannot expire while the daemon is down, because Mesos kills the containers sooner, at the failover timeout. */
const memberLifetimeMs = 30 * 24 * 3600 * 1000;

/**
 * Loads or creates the CA of the cluster etcd.
 * @throws {RegentError} `REGENT_OLDER_CONTAINERS` if there is no CA yet, but containers have already been launched
 */
export async function openEtcdAuthority(clusterName: string, store: Pick<ClusterStore, 'secret' | 'load'>): Promise<EtcdAuthority> {
  const create = async (): Promise<string> => {
    const { intents } = await store.load();
    if (intents.length > 0)
      throw new RegentError(
        'REGENT_OLDER_CONTAINERS',
        `${clusterName} has containers of an older version, whose etcd is open to every program in them`,
        { next: 'Run `./regent down`, then start the cluster again. Files in /shared stay.' },
      );
    return JSON.stringify(makeTlsAuthority(`etcd of ${clusterName}`));
  };
  const authority = JSON.parse(await store.secret('etcd-ca', create)) as KeyedCertificate;
  return {
    ...authority,
    issueMember({ taskId, address }, account = taskId) {
      const { certificate, privateKey } = issueCertificate(authority, {
        subject: account,
        names: [address, '127.0.0.1', etcdNameOf(address)],
        uses: ['server', 'client'],
        validForMs: memberLifetimeMs,
      });
      return certificate + privateKey;
    },
    issueClient: () => ({ authority: authority.certificate, ...issueCertificate(authority, { subject: rootAccount, uses: ['client'] }) }),
  };
}
