import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { commandName, installationRoot } from '../../util/installation.ts';
import { selectionArguments } from '../../modes/selection.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { sshConfigText } from '../../operations/ssh/config-text.ts';
import { renewCertificate, sudoUser } from '../../operations/ssh/renew.ts';

type SshConfigOptions = Options & { readonly renew?: string };

export async function sshConfig(options: SshConfigOptions): Promise<number> {
  const cluster = await findCluster(options, { allowsStandby: true });
  if (options.renew !== undefined) {
    await renewCertificate(cluster, resolve(options.renew));
    return 0;
  }
  const { name } = cluster;
  const user = sudoUser();
  // Under sudo, the caller's ssh must reach the key, and root must not write into the caller's home.
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const folder = user === null ? resolve(cache, 'regent/ssh', name) : `/run/regent-ssh-${user}/${name}`;
  const launcher = commandName === 'regent' ? commandName : join(installationRoot, 'regent');
  const text = sshConfigText({
    name,
    folder,
    program: user === null ? [launcher] : ['sudo', launcher],
    selection: selectionArguments(options),
  });
  await renewCertificate(cluster, folder);
  // Written directly, because `Output` rewrites the commands in a text.
  process.stdout.write(text);
  return 0;
}
