import type { ClusterStatus } from '../../../domain/status.ts';
import { localCluster } from '../../find-target.ts';

/** The status of a local cluster. Rejects with `REGENT_NOT_UP` or `REGENT_NO_DAEMON`. */
export async function readStatusOf(name: string): Promise<ClusterStatus> {
  return localCluster(name).api.status();
}
