/**
 * The etcd in the containers answers its members, and programs with the daemon's key file. The authority is a secret of the store; a
 * member's certificate is made anew with those of SSH, and etcd reads it at each handshake.
 */
import { RegentError } from '../../domain/errors.ts';
import { etcdNameOf } from '../../domain/membership.ts';
import type { ClusterStore } from '../../ports/cluster-store.ts';
import type { Node } from '../../ports/node-shell.ts';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate, type TlsAccess } from '../tls/authority.ts';

export interface EtcdAuthority {
  /** PEM. */
  readonly certificate: string;
  /** What must not get out. */
  readonly privateKey: string;
  /** For a container's member, as a server and towards its peers: certificate and private key in one text, PEM. */
  issueMember(node: Node, account?: string): string;
  /** For a program that has the authority anyway. */
  issueClient(): TlsAccess;
}

/**
 * etcd takes a certificate's common name for the account. The server's own certificate must name none: the JSON gateway presents it for
 * requests without a login.
 */
export const rootAccount = 'root';

/** Containers of a daemon that is away for longer than this are ended by Mesos. */
const memberLivesMs = 30 * 24 * 3600 * 1000;

/** @throws {RegentError} `REGENT_OLDER_CONTAINERS` where containers run that were made without one */
export async function openEtcdAuthority(clusterName: string, store: Pick<ClusterStore, 'secret' | 'load'>): Promise<EtcdAuthority> {
  const make = async (): Promise<string> => {
    const { intents } = await store.load();
    if (intents.length > 0)
      throw new RegentError(
        'REGENT_OLDER_CONTAINERS',
        `${clusterName} has containers of an older version, whose etcd is open to every program in them`,
        { next: 'Run `./regent down`, then `./regent up`. Files in /shared stay.' },
      );
    return JSON.stringify(makeTlsAuthority(`etcd of ${clusterName}`));
  };
  const authority = JSON.parse(await store.secret('etcd-ca', make)) as KeyedCertificate;
  return {
    ...authority,
    issueMember({ taskId, address }, account = taskId) {
      const { certificate, privateKey } = issueCertificate(authority, {
        subject: account,
        names: [address, '127.0.0.1', etcdNameOf(address)],
        uses: ['server', 'client'],
        livesMs: memberLivesMs,
      });
      return certificate + privateKey;
    },
    issueClient: () => ({ authority: authority.certificate, ...issueCertificate(authority, { subject: rootAccount, uses: ['client'] }) }),
  };
}
