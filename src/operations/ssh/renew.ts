import { chownSync, existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ssh2 from 'ssh2';
import { makeKeyPair } from '../../adapters/ssh/key-ring.ts';
import type { Cluster } from '../target.ts';
import { keyFiles } from './config-text.ts';
import { knownHostsOf } from './login.ts';

/** The id of the user who ran sudo; `null` without sudo. */
export function sudoUser(): number | null {
  const id = Number(process.env['SUDO_UID']);
  return process.getuid?.() === 0 && id > 0 ? id : null;
}

/**
 * Renews the SSH certificate. Safe during other renewals and logins: the key never changes, and the other files are replaced atomically.
 */
export async function renewCertificate(cluster: Cluster, folder: string): Promise<void> {
  const umask = process.umask(0o022);
  const staged = join(folder, `.new-${process.pid}`);
  const stage = (text: string): string => {
    rmSync(staged, { force: true });
    writeFileSync(staged, text, { mode: 0o600, flag: 'wx' });
    chownSync(staged, sudoUser() ?? -1, -1);
    return staged;
  };
  try {
    mkdirSync(folder, { recursive: true });
    const key = join(folder, keyFiles.key);
    try {
      if (!existsSync(key)) linkSync(stage(makeKeyPair('regent-cli').privateKey), key);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    const { certificate, hostCas } = await cluster.signSshKey(publicKeyOf(readFileSync(key, 'utf8')), 'regent');
    renameSync(stage(`${certificate}\n`), join(folder, keyFiles.certificate));
    renameSync(stage(knownHostsOf(hostCas)), join(folder, keyFiles.knownHosts));
  } finally {
    rmSync(staged, { force: true });
    process.umask(umask);
  }
}

function publicKeyOf(privateKey: string): string {
  const key = ssh2.utils.parseKey(privateKey);
  if (key instanceof Error) throw key;
  return `${key.type} ${key.getPublicSSH().toString('base64')}`;
}
