import { ApiClient } from '../../../api/client.ts';
import type { ClusterStatus } from '../../../domain/status.ts';
import { readClusterFiles, socketPath } from './cluster-files.ts';
import { completeStatus, upgradeRequired } from './earlier-release.ts';

/** @throws {RegentError} `REGENT_NOT_UP` unless the cluster has been started; its daemon may be down */
export function localApi(name: string): ApiClient {
  readClusterFiles(name);
  return new ApiClient(
    { socket: socketPath(name) },
    {
      completeStatus,
      unsupported: () => upgradeRequired(name),
      adviceIfDown: 'Run `./regent up` to start it, or check `./regent logs daemon`.',
    },
  );
}

/** Rejects with `REGENT_NOT_UP` or `REGENT_NO_DAEMON`. */
export const readStatusOf = async (name: string): Promise<ClusterStatus> => localApi(name).status();
