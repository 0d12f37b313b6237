import { ApiClient } from '../../../api/client.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import { readClusterFiles, socketPath } from './cluster-files.ts';
import { tearDown as tearDownRoute } from '../../../api/routes/cluster.ts';
import type { OperatorCommand } from '../../../domain/changes/operator-commands.ts';
import { succeeds } from '../../../util/attempt.ts';

/**
 * Returns an API client for a local cluster.
 * @throws {RegentError} `REGENT_NOT_UP` unless the cluster has been started; its daemon may be down
 */
export function localApi(name: string): ApiClient {
  readClusterFiles(name);
  return new ApiClient({ socket: socketPath(name) }, { adviceIfDown: 'Run `./regent up` to start it, or check `./regent logs daemon`.' });
}

/** Reads a local cluster's status. Rejects with `REGENT_NOT_UP` or `REGENT_NO_DAEMON`. */
export const readStatusOf = async (name: string): Promise<ClusterStatus> => localApi(name).status();

/** Returns an API client for the code that manages a local cluster, which expects that the daemon may be down. */
const clientAt = (socket: string): ApiClient => new ApiClient({ socket });

/** Reads the daemon's status; `null` if no daemon responds in time. */
export function readStatus(socket: string, timeoutMs = 3_000): Promise<ClusterStatus | null> {
  return clientAt(socket)
    .status({ timeoutMs })
    .catch(() => null);
}

/** Asks the daemon to remove its framework and containers. Resolves to whether it did. */
export function tearDown(socket: string): Promise<boolean> {
  return succeeds(clientAt(socket).call(tearDownRoute, undefined, { timeoutMs: 30_000 }));
}

/** Sends an operator command to the daemon. @throws {RegentError} `REGENT_NOT_NOW` or `REGENT_NO_DAEMON` */
export function sendCommand(socket: string, order: OperatorCommand): Promise<void> {
  return clientAt(socket).order(order);
}
