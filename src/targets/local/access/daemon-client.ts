/** Shorthands for the code that manages a local cluster, which expects that the daemon may be down. */
import { ApiClient } from '../../../api/client.ts';
import { tearDown as tearDownRoute } from '../../../api/routes/cluster.ts';
import type { OperatorCommand } from '../../../domain/operator-commands.ts';
import type { ClusterStatus } from '../../../domain/status.ts';
import { completeStatus } from './earlier-release.ts';

const clientAt = (socket: string): ApiClient => new ApiClient({ socket }, { completeStatus });

/** `null` if no daemon responds in time. */
export function readStatus(socket: string, timeoutMs = 3_000): Promise<ClusterStatus | null> {
  return clientAt(socket)
    .status({ timeoutMs })
    .catch(() => null);
}

/** Asks the daemon to remove its framework and containers. Resolves to whether it did. */
export function tearDown(socket: string): Promise<boolean> {
  return clientAt(socket)
    .call(tearDownRoute, undefined, { timeoutMs: 30_000 })
    .then(
      () => true,
      () => false,
    );
}

/** Sends an operator command to the daemon. @throws {RegentError} `REGENT_NOT_NOW` or `REGENT_NO_DAEMON` */
export function sendCommand(socket: string, order: OperatorCommand): Promise<void> {
  return clientAt(socket).order(order);
}
