/**
 * Users and permissions of the local infra etcd. gRPC clients, such as Calico, authenticate by the name in their certificate. All others
 * log in with a password, because etcd's JSON gateway does not forward client certificates.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { EtcdServers } from '../../../adapters/clients/etcd-json.ts';
import { isWrongPassword, setEtcdUsers, type EtcdUser } from '../../../adapters/store/etcd-users.ts';
import { infraUsers, permissionsOf, type InfraUser } from '../../../host/infra-etcd.ts';
import { command } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { etcdctlOptions } from './infra-etcd-snapshot.ts';

type ClusterAccess = Pick<LocalCluster, 'name' | 'stateDir' | 'infraEtcd'>;

/** The file with the user's name and password. */
export function loginFile(stateDir: string, user: InfraUser): string {
  return join(stateDir, 'infra-etcd-logins', user);
}

/** Creates the missing passwords. They are kept as long as the infra etcd's data, which holds their hashes. */
export function createLogins(stateDir: string): void {
  for (const user of infraUsers) {
    const file = loginFile(stateDir, user);
    if (existsSync(file)) continue;
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, `${user}:${randomBytes(24).toString('hex')}\n`, { mode: 0o600 });
  }
}

/**
 * Enables authentication and gives each user its permissions. Idempotent.
 *
 * @param asRoot access with root's certificate, used to reset the passwords if etcd rejects them (for example, after their files were lost)
 */
export async function enableInfraEtcdAuth(cluster: ClusterAccess, etcdctl: string, asRoot: EtcdServers): Promise<void> {
  const permissions = { root: [], ...permissionsOf(cluster.name) };
  const users = infraUsers.map((name): EtcdUser => {
    const [, password = ''] = readFileSync(loginFile(cluster.stateDir, name), 'utf8').trim().split(':');
    return { name, password, permissions: permissions[name] };
  });
  try {
    await setEtcdUsers(cluster.infraEtcd, users, false);
  } catch (error) {
    if (!isWrongPassword(error)) throw error;
    await command(etcdctl, [...etcdctlOptions(asRoot), 'auth', 'disable']);
    await setEtcdUsers(cluster.infraEtcd, users, true);
  }
}
