import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Authority } from '../../adapters/ssh/authority.ts';
import { makeKeyPair } from '../../adapters/ssh/key-ring.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { readCluster, socketPath } from '../cluster-files.ts';
import { readStatus } from '../daemon-client.ts';
import { withTerminal } from '../interactive.ts';
import type { Output } from '../output.ts';
import { openReadOnlyStore, readAuthority } from '../read-authority.ts';
import { hint } from '../../domain/hint.ts';

/** How long the certificate that this command issues to itself is good for a new login. */
const livesMs = 300_000;

export async function ssh(args: readonly string[], options: Readonly<Record<string, unknown>>, _output: Output): Promise<number> {
  const name = String(options['name']);
  const [target = '', ...rest] = args;
  const command = rest[0] === '--' ? rest.slice(1) : rest;
  // A program whose name begins so there is none; an option of this command that came too late there often is.
  if (rest[0]?.startsWith('-') === true && rest[0] !== '--') {
    throw new UsageError(`${rest[0]} stands after the container, where the command is`, {
      next: `Options come before the container: ${hint(`ssh ${rest[0]} … ${target}`, name)}`,
    });
  }
  const { rig } = readCluster(name);
  const status = await readStatus(socketPath(name));
  if (status === null)
    throw new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} does not answer`, { next: `Run ${hint('up', name)} to start it.` });
  const node = status.containers.find((container) => container.name === target || container.taskId === target);
  if (node?.address == null) {
    throw new UsageError(`no container is called ${target}`, {
      next: `There are: ${status.containers
        .map((container) => container.name ?? container.taskId)
        .sort()
        .join(', ')}.`,
    });
  }
  const store = openReadOnlyStore(rig);
  try {
    const authority = await readAuthority(name, store);
    return await logIn(authority, `${options['root'] === true ? 'root' : 'regent'}@${node.address}`, command);
  } finally {
    await store.close();
  }
}

/**
 * With a key and a certificate for this one login, in a folder that no other account can read and that is gone when it has ended.
 *
 * @param target `USER@ADDRESS`
 */
export function logIn(authority: Pick<Authority, 'hostCas' | 'signUser'>, target: string, command: readonly string[]): Promise<number> {
  const [user = '', address = ''] = target.split('@');
  return withTerminal(async (terminal) => {
    // With mode 0700 (mkdtemp(3)).
    const folder = await mkdtemp(join(tmpdir(), 'regent-ssh-'));
    try {
      const key = join(folder, 'id');
      const { privateKey, publicKey } = makeKeyPair('regent-cli');
      await writeFile(key, privateKey, { mode: 0o600 });
      await writeFile(`${key}-cert.pub`, `${authority.signUser(publicKey, { keyId: `operator ${user}`, user, livesMs })}\n`);
      await writeFile(join(folder, 'known_hosts'), authority.hostCas.map((ca) => `@cert-authority * ${ca}\n`).join(''));
      return await terminal.run('ssh', [
        '-i',
        key,
        '-o',
        `CertificateFile=${key}-cert.pub`,
        '-o',
        'IdentitiesOnly=yes',
        '-o',
        'IdentityAgent=none',
        '-o',
        `UserKnownHostsFile=${join(folder, 'known_hosts')}`,
        '-o',
        'GlobalKnownHostsFile=/dev/null',
        '-o',
        'StrictHostKeyChecking=yes',
        '-o',
        'UpdateHostKeys=no',
        '-o',
        `HostKeyAlias=${address}`,
        '-o',
        'LogLevel=ERROR',
        '-F',
        'none',
        target,
        ...(command.length === 0 ? [] : ['--', ...command]),
      ]);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
}
