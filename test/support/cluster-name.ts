/** Names of the tests' local clusters. If a run is interrupted, the runner removes the clusters that were named here, and no others. */
import { appendFileSync } from 'node:fs';

/** Names the file that lists the clusters of a run. */
export const clusterListVariable = 'REGENT_TEST_CLUSTERS';

/** Returns a name that is unique to this process. */
export function clusterName(prefix: string): string {
  const name = `${prefix}${process.pid.toString(36)}`;
  const list = process.env[clusterListVariable];
  if (list !== undefined) appendFileSync(list, `${name}\n`);
  return name;
}
