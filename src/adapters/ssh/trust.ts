/** The SSH certificates and CA keys with which containers authenticate each other. They must be renewed before they expire. */
import { nameAt, type NameTable } from '../../domain/containers/naming.ts';
import type { Node } from '../../ports/node-shell.ts';
import { revokeAllBut } from '../../protocols/ssh/certificates.ts';
import { certificateLifetimeMs, serialOf, type Authority } from './authority.ts';

export interface TrustOptions {
  readonly clusterName: string;
  /** The current hostname assignment. The certificates of a container without a hostname are revoked. */
  readonly names: () => NameTable;
  readonly authority: Authority;
  /** Returns milliseconds since the Unix epoch. */
  readonly now?: () => number;
}

/** The CA keys and hostnames with which a container's files were issued, and the time of issue. */
export interface Issuance {
  readonly authorities: string;
  readonly names: string;
  readonly atMs: number;
}

interface TrustFile {
  readonly path: (typeof trustFiles)[number];
  readonly text: string;
  readonly mode: string;
}

export interface Trust {
  /**
   * Returns a container's SSH trust files.
   * @param keys the output of read-keys.sh
   */
  filesFor(node: Node, keys: string): readonly TrustFile[];
  /** Returns the host certificate, the only trust file that depends on the container's hostname. */
  hostCertificate(node: Node, keys: string): TrustFile;
  given(node: Node): Issuance;
  /** Whether the files must be reissued, because the keys have changed or the certificates are past half their lifetime. */
  isDue(given: Issuance): boolean;
  isRenamed(node: Node, given: Issuance): boolean;
  /** The content of `revocationFile`, which revokes the certificates of every container without a hostname. */
  revocationList(): Buffer;
}

/** Only root can write to these folders. Elsewhere, a user could plant a symbolic link that root would follow. */
export const trustFiles = [
  '/etc/ssh/regent_user_ca.pub',
  '/etc/ssh/ssh_host_ed25519_key-cert.pub',
  '/etc/ssh/ssh_known_hosts',
  '/etc/ssh/ssh_user_root-cert.pub',
  '/etc/ssh/ssh_user_regent-cert.pub',
  '/root/.ssh/authorized_keys',
] as const;

/** Both sshd and ssh read it at each login; the image has an empty one. */
export const revocationFile = '/etc/ssh/regent_revoked_keys';

/** Renewing at half the lifetime lets the daemon be down for the other half before a certificate expires. */
const renewCertificatesAfterMs = certificateLifetimeMs / 2;

export function createTrust({ clusterName, names, authority, now = Date.now }: TrustOptions): Trust {
  const lines = (keys: readonly string[]): string => keys.map((key) => `${key}\n`).join('');
  const hostNames = ({ taskId, address }: Node): string[] => {
    const index = names().indexOf(taskId);
    return [...(index < 0 ? [] : [nameAt(clusterName, index)]), taskId, address];
  };
  const authorizedKeys = (): string => lines(authority.daemonKeys.map(({ publicKey }) => publicKey));
  const authorities = (): string => [...authority.hostCas, ...authority.userCas, authorizedKeys()].join('\n');
  const hostCertificate = (node: Node, keys: string): TrustFile => ({
    path: '/etc/ssh/ssh_host_ed25519_key-cert.pub',
    text: lines([authority.signHost(keys.split('\n')[0] ?? '', node.taskId, hostNames(node))]),
    mode: '644',
  });
  return {
    hostCertificate,

    filesFor(node, keys) {
      const [, rootKey = '', regentKey = ''] = keys.split('\n');
      const certificateOf = (user: string, publicKey: string): string =>
        authority.signUser(publicKey, {
          keyId: `${node.taskId} ${user}`,
          user,
          sourceAddress: node.address,
          taskId: node.taskId,
          validForMs: certificateLifetimeMs,
        });
      return [
        { path: '/etc/ssh/regent_user_ca.pub', text: lines(authority.userCas), mode: '644' },
        hostCertificate(node, keys),
        { path: '/etc/ssh/ssh_known_hosts', text: lines(authority.hostCas.map((key) => `@cert-authority * ${key}`)), mode: '644' },
        { path: '/etc/ssh/ssh_user_root-cert.pub', text: lines([certificateOf('root', rootKey)]), mode: '644' },
        { path: '/etc/ssh/ssh_user_regent-cert.pub', text: lines([certificateOf('regent', regentKey)]), mode: '644' },
        { path: '/root/.ssh/authorized_keys', text: authorizedKeys(), mode: '600' },
      ];
    },

    given: (node) => ({ authorities: authorities(), names: hostNames(node).join(), atMs: now() }),

    // The difference is absolute, because certificates are not valid yet after the clock is set back.
    isDue: (given) => given.authorities !== authorities() || Math.abs(now() - given.atMs) >= renewCertificatesAfterMs,

    isRenamed: (node, given) => given.names !== hostNames(node).join(),

    revocationList: () =>
      revokeAllBut(
        names()
          .filter((holder) => holder !== null)
          .map(serialOf),
        legacyCertificateKinds.map((kind) => `${clusterName} ${kind}`),
      ),
  };
}

/** Certificates with these key ids have neither serial nor expiry, so they are revoked by id. */
const legacyCertificateKinds = ['user', 'host'];
