/** The gateway's system account, and the only folder with secrets that it can read. */
import { join } from 'node:path';
import type { HookContext } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { succeeds } from '../../../util/attempt.ts';

export const gatewayAccount = (cluster: string): string => `regent-${cluster}`;

/** The folder is setgid, so a file in it with this mode is readable by the gateway. */
export const gatewayFileMode = 0o640;
export const gatewayFolder = (paths: HostPaths): string => join(paths.config, 'gateway');
export const gatewayLoginKey = (paths: HostPaths): string => join(gatewayFolder(paths), 'login-key');

const comment = 'Regent gateway';

export async function createGatewayAccount({ deployment, paths, run }: HookContext): Promise<void> {
  const account = gatewayAccount(deployment.name);
  if (!(await succeeds(run('id', [account]))))
    await run('useradd', [
      '--system',
      '--user-group',
      '--home-dir=/nonexistent',
      '--shell=/usr/sbin/nologin',
      '--comment',
      comment,
      account,
    ]);
  await run('install', ['--directory', '--mode=2750', `--group=${account}`, gatewayFolder(paths)]);
}

export async function removeGatewayAccount({ deployment, run }: HookContext): Promise<void> {
  const account = gatewayAccount(deployment.name);
  const entry = await run('getent', ['passwd', account]).catch(() => '');
  if (entry.includes(`:${comment}:`)) await run('userdel', [account]);
}
