/** How this machine reaches and authenticates to a container's sshd. */
import { openSshTunnel } from '../../api/routes/access.ts';
import { findRunningContainer, type NamedContainer } from '../../domain/find-container.ts';
import type { Cluster } from '../target.ts';
import type { Login } from './login.ts';

/** @throws {UsageError} if no running container has that hostname or task id */
export function loginTo(cluster: Cluster, container: string, containers: readonly NamedContainer[], user: 'regent' | 'root'): Login {
  const { taskId, address } = findRunningContainer(container, containers);
  return {
    user,
    address,
    authorize: (publicKey) => cluster.signSshKey(publicKey, user),
    ...(!cluster.hasContainerRoute && { openTunnel: () => cluster.api.tunnel(openSshTunnel, { container: taskId }) }),
  };
}
