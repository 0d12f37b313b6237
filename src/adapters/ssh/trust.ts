/** What a container is given so that the others trust it and it trusts them: certificates that it has to be given again before they end. */
import { nameAt, type NameTable } from '../../domain/naming.ts';
import type { Node } from '../../ports/node-shell.ts';
import { revokeAllBut } from '../../protocols/ssh/certificates.ts';
import { certificateLivesMs, serialOf, type Authority } from './authority.ts';

export interface TrustOptions {
  readonly clusterName: string;
  /** Which container carries which name now: one that was replaced is refused. */
  readonly names: () => NameTable;
  readonly authority: Authority;
  /** Milliseconds since 1970. */
  readonly now?: () => number;
}

/** What was given to a container, and when. */
export interface Given {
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
  /** @param keys the output of read-keys.sh */
  filesFor(node: Node, keys: string): readonly TrustFile[];
  /** The one file of them that says how the container is called now. */
  hostCertificate(node: Node, keys: string): TrustFile;
  given(node: Node): Given;
  /** Whether another authority or the time calls for other files than were given. */
  isDue(given: Given): boolean;
  isRenamed(node: Node, given: Given): boolean;
  /** For `revocationFile`: refuses the certificates of all containers without a name. */
  revocationList(): Buffer;
}

/** All in folders where only root writes: a user could put a link there instead, and root would follow it. */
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

/** Long before the certificates end: a daemon that is away for less than the rest is not missed. */
const renewedAfterMs = certificateLivesMs / 2;

export function createTrust({ clusterName, names, authority, now = Date.now }: TrustOptions): Trust {
  const lines = (keys: readonly string[]): string => keys.map((key) => `${key}\n`).join('');
  const hostNames = ({ taskId, address }: Node): string[] => {
    const place = names().indexOf(taskId);
    return [...(place < 0 ? [] : [nameAt(clusterName, place)]), taskId, address];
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
          livesMs: certificateLivesMs,
        });
      return [
        { path: '/etc/ssh/regent_user_ca.pub', text: lines(authority.userCas), mode: '644' },
        hostCertificate(node, keys),
        { path: '/etc/ssh/ssh_known_hosts', text: lines(authority.hostCas.map((key) => `@cert-authority * ${key}`)), mode: '644' },
        { path: '/etc/ssh/ssh_user_root-cert.pub', text: lines([certificateOf('root', rootKey)]), mode: '644' },
        { path: '/etc/ssh/ssh_user_regent-cert.pub', text: lines([orNone(() => certificateOf('regent', regentKey))]), mode: '644' },
        { path: '/root/.ssh/authorized_keys', text: authorizedKeys(), mode: '600' },
      ];
    },

    given: (node) => ({ authorities: authorities(), names: hostNames(node).join(), atMs: now() }),

    // A clock that was put back leaves certificates that are not good yet.
    isDue: (given) => given.authorities !== authorities() || Math.abs(now() - given.atMs) >= renewedAfterMs,

    isRenamed: (node, given) => given.names !== hostNames(node).join(),

    revocationList: () =>
      revokeAllBut(
        names()
          .filter((holder) => holder !== null)
          .map(serialOf),
        certificatesForEver.map((kind) => `${clusterName} ${kind}`),
      ),
  };
}

/** What the version before issued under these ids had no serial and no end. */
const certificatesForEver = ['user', 'host'];

/** Where a user has spoilt the own key, that user cannot log in to other containers, and the container goes on. */
function orNone(certificate: () => string): string {
  try {
    return certificate();
  } catch {
    return '# there is no public key in /home/regent/.ssh/id_ed25519.pub';
  }
}
