/** Installs a container's certificates, secrets and configuration, renews them, and restores files that were modified. */
import { createHash, createHmac } from 'node:crypto';
import { deposedError } from '../../domain/fence.ts';
import { Queues } from '../../domain/queues.ts';
import type { Node } from '../../ports/node-shell.ts';
import { rootAccount, type EtcdAuthority } from '../etcd/authority.ts';
import { etcdFiles } from './etcd-member.ts';
import { nodeKey, type ConnectionPool } from './pool.ts';
import { escapeBytes, script } from './scripts.ts';
import type { Issuance, Trust } from './trust.ts';

export interface CredentialOptions {
  readonly etcdAuthority: Pick<EtcdAuthority, 'certificate' | 'issueMember'>;
  /** Authenticates etcd snapshots, which are stored where notebook users could replace them. */
  readonly snapshotKey: string;
  /** Whether this daemon holds its lease. Default: true. */
  readonly isActive?: () => boolean;
}

export interface NodeFile {
  /** Absolute, without spaces, in a folder that only root can write. */
  readonly path: string;
  readonly text: string;
  readonly mode: string;
  /** Default: root. */
  readonly owner?: string;
}

export interface Credentials {
  /** Installs all files. `followUp` is a command that runs afterwards, in the same session. */
  install(node: Node, signal: AbortSignal, followUp?: string): Promise<void>;
  /** Installs all files, after any work that is under way for the container. */
  reinstall(node: Node, signal: AbortSignal): Promise<void>;
  /**
   * Reinstalls the files if they are due for renewal, outdated or modified, and resolves to whether any was modified. Does nothing before
   * the first installation.
   */
  repair(node: Node, signal: AbortSignal): Promise<boolean>;
  /** Updates the files after a change of hostname or CA, or when the certificates are due. Does nothing before the first installation. */
  refresh(node: Node, signal: AbortSignal): Promise<void>;
  /** Installs only the certificates, unless they are known to be fresh. */
  renewCertificates(node: Node, signal: AbortSignal): Promise<void>;
  forget(node: Node): void;
}

interface Installation {
  readonly given: Issuance;
  /** The output of read-keys.sh. */
  readonly keys: string;
  /** SHA-256 by path. */
  readonly digests: ReadonlyMap<string, string>;
}

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/**
 * Creates the installer of the containers' certificates and configuration files.
 * @param configFiles further files that belong to a full installation
 */
export function createCredentials(
  pool: ConnectionPool,
  trust: Trust,
  options: CredentialOptions,
  configFiles: (node: Node) => readonly NodeFile[],
): Credentials {
  const installations = new Map<string, Installation>();
  /** Serializes work per container: a check during an installation would take the new files for modified ones. */
  const queues = new Queues();

  const readKeys = (node: Node, signal: AbortSignal): Promise<string> => pool.run(node, 'reading keys', script('read-keys'), signal);

  const certificates = (node: Node, keys: string): readonly NodeFile[] => [
    ...trust.filesFor(node, keys),
    // Key and certificate share a file, because etcd may read them at any moment and must get a matching pair.
    { path: etcdFiles.own, text: options.etcdAuthority.issueMember(node), mode: '400', owner: 'etcd' },
    { path: etcdFiles.root, text: options.etcdAuthority.issueMember(node, rootAccount), mode: '400', owner: 'etcd' },
  ];

  async function write(
    node: Node,
    signal: AbortSignal,
    given: Issuance,
    keys: string,
    files: readonly NodeFile[],
    followUp = '',
  ): Promise<void> {
    // The lease may have expired while this call was queued or read the keys, and the files would undo the next daemon's changes.
    if (options.isActive?.() === false) throw deposedError();
    const lines = files.map(({ path, mode, owner = 'root', text }) => `${path} ${mode} ${owner} ${escapeBytes(Buffer.from(text))}\n`);
    await pool.run(node, 'installing credentials', `${script('install-files')}\n${followUp}`, signal, lines.join(''));
    const digests = new Map(installations.get(nodeKey(node))?.digests);
    for (const { path, text } of files) digests.set(path, digestOf(text));
    installations.set(nodeKey(node), { given, keys, digests });
  }

  async function install(node: Node, signal: AbortSignal, followUp?: string): Promise<void> {
    const given = trust.given(node);
    const keys = await readKeys(node, signal);
    const files = [
      ...certificates(node, keys),
      { path: etcdFiles.authority, text: options.etcdAuthority.certificate, mode: '644' },
      // The password is derived from the snapshot key, so that it is valid in every snapshot that passes authentication.
      { path: etcdFiles.password, text: createHmac('sha256', options.snapshotKey).update('etcd root').digest('hex'), mode: '400' },
      ...configFiles(node),
    ];
    await write(node, signal, given, keys, files, followUp);
  }

  return {
    install,
    reinstall: (node, signal) => queues.add(nodeKey(node), () => install(node, signal)),

    repair: (node, signal) =>
      queues.add(nodeKey(node), async () => {
        const current = installations.get(nodeKey(node));
        if (current === undefined) return false;
        const connection = await pool.connection(node, signal);
        const list = [...current.digests].map(([path, digest]) => `${digest}  ${path}\n`).join('');
        const { exitCode } = await connection.run('sha256sum --check --status -', { stdin: list, signal });
        const isOutdated = configFiles(node).some(
          ({ path, text }) => current.digests.has(path) && current.digests.get(path) !== digestOf(text),
        );
        if (exitCode !== 0 || isOutdated || trust.isDue(current.given) || trust.isRenamed(node, current.given)) await install(node, signal);
        return exitCode !== 0;
      }),

    refresh: (node, signal) =>
      queues.add(nodeKey(node), async () => {
        const current = installations.get(nodeKey(node));
        if (current === undefined) return;
        const { given, keys } = current;
        if (trust.isDue(given)) return await install(node, signal);
        // A rename is part of a failover, so only the one affected file is installed.
        const renamed = { ...trust.given(node), atMs: given.atMs };
        if (trust.isRenamed(node, given)) await write(node, signal, renamed, keys, [trust.hostCertificate(node, keys)]);
      }),

    renewCertificates: (node, signal) =>
      queues.add(nodeKey(node), async () => {
        const current = installations.get(nodeKey(node));
        if (current !== undefined && !trust.isDue(current.given)) return;
        const given = trust.given(node);
        const keys = await readKeys(node, signal);
        await write(node, signal, given, keys, certificates(node, keys));
      }),

    forget: (node) => void installations.delete(nodeKey(node)),
  };
}
