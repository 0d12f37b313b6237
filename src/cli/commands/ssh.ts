import { openSshTunnel } from '../../api/routes/access.ts';
import { UsageError } from '../../domain/errors.ts';
import { findRunningContainer } from '../../domain/find-container.ts';
import { readContainers, requestLogin } from '../cluster-access.ts';
import type { Options } from '../cluster-selection.ts';
import { findCluster } from '../find-cluster.ts';
import { logIn } from '../ssh-login.ts';

export async function ssh([target = '', ...rest]: readonly string[], options: Options): Promise<number> {
  // This is far more likely a misplaced option than the name of a program.
  if (rest[0]?.startsWith('-') === true && rest[0] !== '--')
    throw new UsageError(`${rest[0]} follows the container, so it would be run as the command`, {
      next: `Options come before the container: \`./regent ssh ${rest[0]} … ${target}\``,
    });
  const cluster = await findCluster(options);
  const { taskId, address } = findRunningContainer(target, await readContainers(cluster));
  const user = options['root'] === true ? 'root' : 'regent';
  return logIn({
    user,
    address,
    command: rest[0] === '--' ? rest.slice(1) : rest,
    authorize: (publicKey) => requestLogin(cluster, publicKey, user),
    // Only the host of a local cluster is known to have a route to the containers.
    ...(!cluster.isLocal && { openTunnel: () => cluster.api.tunnel(openSshTunnel, { container: taskId }) }),
  });
}
