/** Manages the users of an etcd and their key permissions (etcd documentation, "Role-based access control"). */
import { createEtcdJsonClient, EtcdError, rangeOf, type EtcdServers } from '../clients/etcd-json.ts';

export interface EtcdUser {
  readonly name: string;
  readonly password: string;
  /** Empty for `root`, which has all permissions. */
  readonly permissions: readonly { readonly prefix: string; readonly type: 'READ' | 'READWRITE' }[];
}

/** Whether etcd rejected the user's name or password. */
export const isWrongPassword = (error: unknown): boolean =>
  error instanceof EtcdError && /invalid user ID or password/.test(error.refusal ?? '');

/**
 * Creates the missing users, each with its own role, and enables authentication. Idempotent.
 *
 * @param servers must log in as `root`
 * @param setsPasswords whether to also reset the passwords of existing users, whose clients must then log in again
 * @throws {EtcdError} see `isWrongPassword`
 */
export async function setEtcdUsers(servers: EtcdServers, users: readonly EtcdUser[], setsPasswords: boolean): Promise<void> {
  const etcd = createEtcdJsonClient(servers);
  for (const { name, password, permissions } of users) {
    await ignoreExisting(etcd.manage('user/add', { name, password }));
    if (setsPasswords) await etcd.manage('user/changepw', { name, password });
    await ignoreExisting(etcd.manage('role/add', { name }));
    for (const { prefix, type } of permissions) await etcd.manage('role/grant', { name, perm: { permType: type, ...rangeOf(prefix) } });
    await etcd.manage('user/grant', { user: name, role: name });
  }
  await etcd.manage('enable', {});
}

async function ignoreExisting(adding: Promise<void>): Promise<void> {
  await adding.catch((error: unknown) => {
    if (!(error instanceof EtcdError) || !/already exists/.test(error.refusal ?? '')) throw error;
  });
}
