import { chownSync, existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import ssh2 from 'ssh2';
import { makeKeyPair } from '../../adapters/ssh/key-ring.ts';
import { commandName, installationRoot } from '../../util/installation.ts';
import { requestLogin } from '../../targets/cluster-access.ts';
import { selectCluster, type Options } from '../../targets/selection.ts';
import { findCluster, type Cluster } from '../../targets/find-target.ts';
import { keyFiles, sshConfigText } from '../../targets/ssh/config-text.ts';
import { knownHostsOf } from '../../targets/ssh/login.ts';

export async function sshConfig(options: Options): Promise<number> {
  const cluster = await findCluster(options);
  if (typeof options['renew'] === 'string') {
    await renew(cluster, resolve(options['renew']));
    return 0;
  }
  const { name } = cluster;
  const user = sudoUser();
  // Under sudo, the caller's ssh must reach the key, and root must not write into the caller's home.
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const folder = user === null ? resolve(cache, 'regent/ssh', name) : `/run/regent-ssh-${user}/${name}`;
  const launcher = commandName === 'regent' ? commandName : join(installationRoot, 'regent');
  const text = sshConfigText({ name, folder, program: user === null ? [launcher] : ['sudo', launcher], selection: selectionOf(options) });
  await renew(cluster, folder);
  // Written directly, because `Output` rewrites the commands in a text.
  process.stdout.write(text);
  return 0;
}

/** The id of the user who ran sudo; `null` without sudo. */
function sudoUser(): number | null {
  const id = Number(process.env['SUDO_UID']);
  return process.getuid?.() === 0 && id > 0 ? id : null;
}

function selectionOf(options: Options): readonly string[] {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'socket') return ['--socket', resolve(selection.socket)];
  if (selection.kind === 'tls') return ['--endpoint', selection.endpoints.join(','), '--credentials', resolve(selection.credentials)];
  const { config } = options;
  return selection.kind === 'deployed' && typeof config === 'string' ? ['--config', resolve(config)] : ['--name', selection.name];
}

/**
 * Renews the SSH certificate. Safe during other renewals and logins: the key never changes, and the other files are replaced atomically.
 */
async function renew(cluster: Cluster, folder: string): Promise<void> {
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
    const { certificate, hostCas } = await requestLogin(cluster, publicKeyOf(readFileSync(key, 'utf8')), 'regent');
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
