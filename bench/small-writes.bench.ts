/** A file that is written in small pieces on the servers' storage engine, in a local cluster, against plain JupyterLab. */
import { compare } from './compare.ts';
import { withPlainAndCluster } from './everyday/plain.ts';
import { smallWrites } from './everyday/workloads.ts';
import { replicatedStorage } from './own-cluster.ts';
import type { Row } from './run.ts';

export default function measure(): Promise<readonly Row[]> {
  return withPlainAndCluster(replicatedStorage, (servers) => compare(smallWrites, servers, () => 'small-writes.replicated'));
}
