import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { logIn, relayStdio, loginTo } from '../../operations/ssh/login.ts';
import type { Output } from '../../util/output.ts';

type SshOptions = Options & { readonly root?: boolean; readonly stdio?: boolean };

export async function ssh(options: SshOptions, _: Output, [target = '', ...rest]: readonly string[]): Promise<number> {
  // This is far more likely a misplaced option than the name of a program.
  if (rest[0]?.startsWith('-') === true && rest[0] !== '--')
    throw new UsageError(`${rest[0]} follows the container, so it would be run as the command`, {
      next: `Options come before the container: \`./regent ssh ${rest[0]} … ${target}\``,
    });
  if (options.stdio === true && rest.length > 0) throw new UsageError('--stdio cannot be combined with a command');
  const cluster = await findCluster(options);
  const login = loginTo(cluster, target, await cluster.containers(), options.root === true ? 'root' : 'regent');
  return options.stdio === true ? relayStdio(login) : logIn({ ...login, command: rest[0] === '--' ? rest.slice(1) : rest });
}
