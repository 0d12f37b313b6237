/** Backups over SFTP, to the node image's OpenSSH server in a chroot on loopback. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { checkAccess } from '../../../src/adapters/backup/access.ts';
import { BackupRepository } from '../../../src/adapters/backup/repository.ts';
import { nodeImage } from '../../../src/host/image/image.ts';
import { until } from '../../support/deadline.ts';
import { start } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { cluster, emptyState, newFolder } from './fixtures.ts';

async function startServer(root: string, port: number): Promise<void> {
  const needed = [
    './etc',
    './bin',
    './lib*',
    './usr/lib/*-linux-gnu',
    './usr/lib*/ld-linux*',
    './usr/lib/openssh',
    './usr/sbin/sshd',
    './usr/bin/bash',
  ];
  execFileSync('tar', ['-xf', nodeImage().basePath, '-C', root, '--wildcards', '--no-wildcards-match-slash', ...needed]);
  for (const folder of ['dev', 'root', 'run/sshd']) mkdirSync(join(root, folder), { recursive: true, mode: 0o755 });
  writeFileSync(join(root, 'dev/null'), '');
  for (const key of ['host', 'client']) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(root, key)]);
  const config = [
    `ListenAddress 127.0.0.1:${port}`,
    'HostKey /host',
    'AuthorizedKeysFile /client.pub',
    'Subsystem sftp /usr/lib/openssh/sftp-server',
  ];
  writeFileSync(join(root, 'sshd_config'), `${config.join('\n')}\n`);
  const sshd = start('chroot', [root, '/usr/sbin/sshd', '-D', '-e', '-f', '/sshd_config']);
  await until('sshd listens', () => sshd.output().includes('listening') || sshd.child.exitCode !== null);
  assert.equal(sshd.child.exitCode, null, sshd.output());
}

test('a backup over SFTP reads back unchanged, and an unknown host key or client key fails with its fix', async () => {
  const [root, port] = [newFolder(), await freePort()];
  await startServer(root, port);
  const variables = { SSH_IDENTITY_FILE: join(root, 'client'), SSH_KNOWN_HOSTS_FILE: join(root, 'known_hosts') };
  const access = { location: `sftp://root@127.0.0.1:${port}//backups`, password: 'secret', variables };
  const repository = new BackupRepository(await checkAccess(access));
  await assert.rejects(repository.list(), { code: 'REGENT_BACKUP_REPOSITORY', next: /SSH_KNOWN_HOSTS_FILE/ });

  writeFileSync(variables.SSH_KNOWN_HOSTS_FILE, `[127.0.0.1]:${port} ${readFileSync(join(root, 'host.pub'), 'utf8')}`);
  const stranger = new BackupRepository(
    await checkAccess({ ...access, variables: { ...variables, SSH_IDENTITY_FILE: join(root, 'host') } }),
  );
  await assert.rejects(stranger.list(), { code: 'REGENT_BACKUP_REPOSITORY', next: /SSH_IDENTITY_FILE/ });

  const bytes = randomBytes(1_000_000);
  const backup = await repository.save(cluster, () => [bytes], emptyState);
  assert.equal(readdirSync(join(root, 'backups/snapshots')).length, 2);
  assert.ok(bytes.equals(await buffer(repository.readArchive(backup, await repository.readManifest(backup)))));
});
