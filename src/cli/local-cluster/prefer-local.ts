import { existsSync } from 'node:fs';
import { hasCode } from '../../api/errors.ts';
import { readRig, rigPaths } from '../../local/description.ts';
import { selectCluster, type Options } from '../cluster-selection.ts';
import { findCluster, type Cluster } from '../find-cluster.ts';

/**
 * For `down` and `logs`, which also work on a local cluster that is stopped or has no daemon. A daemon of `run` with the same name, or the
 * socket that it left behind, must not hide that cluster.
 *
 * @returns the name of a local cluster, or any other cluster
 */
export async function findLocalNameOrCluster(options: Options): Promise<string | Cluster> {
  const { kind, name } = selectCluster(options, process.env);
  if (kind === 'local') return name;
  if (kind === 'tls' || name === undefined || options['config'] !== undefined || options['socket'] !== undefined)
    return findCluster(options);
  if (readRig(name) !== null) return name;
  return findCluster(options).catch((error: unknown) => {
    if (hasCode(error, 'REGENT_NO_DAEMON') && existsSync(rigPaths(name).state)) return name;
    throw error;
  });
}
