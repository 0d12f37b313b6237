import { existsSync } from 'node:fs';
import { hasCode } from '../../../api/errors.ts';
import { readRig, rigPaths } from '../description.ts';
import { selectCluster, type Options } from '../../selection.ts';
import { notForDeployment } from '../../servers/access/selection.ts';
import { findCluster, type Cluster } from '../../find-target.ts';

/**
 * For `logs`, which also works on a local cluster that is stopped or has no daemon. A daemon of `run` with the same name, or the
 * socket that it left behind, must not hide that cluster.
 *
 * @returns the name of a local cluster, or any other cluster
 */
export async function findLocalNameOrCluster(options: Options): Promise<string | Cluster> {
  const { kind, name } = selectCluster(options, process.env);
  if (kind === 'local') return name;
  if (kind !== 'socket' || name === undefined || options['config'] !== undefined || options['socket'] !== undefined)
    return findCluster(options);
  if (readRig(name) !== null) return name;
  return findCluster(options).catch((error: unknown) => {
    if (hasCode(error, 'REGENT_NO_DAEMON') && existsSync(rigPaths(name).state)) return name;
    throw error;
  });
}

/**
 * For `down`. A cluster of `run` must be named unambiguously on the command line, so that neither a cleanup script nor a repeated `down` of
 * a local cluster removes it.
 *
 * @returns the name of a local cluster, or any other cluster
 */
export async function findClusterToStop(options: Options, warn: (message: string) => void): Promise<string | Cluster> {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'local') return selection.name;
  if (selection.kind === 'deployed') throw cannotStopDeployment(selection.name);
  if (['config', 'socket', 'endpoint'].some((flag) => options[flag] !== undefined)) return findCluster(options);
  const { name = 'regent' } = selection;
  const hasNameOption = options['name'] !== undefined && options['name'] !== process.env['REGENT_NAME'];
  if (hasNameOption && options['purge'] !== true && !existsSync(rigPaths(name).state)) return findCluster(options);
  warn('this acts on the local cluster only; to stop a cluster of `run`, pass --config, --socket or --endpoint');
  return name;
}

/** `down` cannot stop a deployment: systemd would restart the daemons, which would launch the cluster again. */
export const cannotStopDeployment = (name: string): Error =>
  notForDeployment('down', name, 'Run `./regent undeploy FILE`, which stops it and keeps its data.');
