/** Turns a command line into a `Target`. Most commands use `findTarget`; those that also act on a stopped cluster have their own rule. */
import { existsSync } from 'node:fs';
import { hasCode } from '../api/errors.ts';
import { defaultSocketPath } from '../api/socket-path.ts';
import type { Options } from '../config/options.ts';
import { fileSource, sourcesOf } from '../config/sources.ts';
import { requireActive } from '../domain/monitoring/standby.ts';
import { readSettings, type SettingSource } from '../domain/settings.ts';
import { readDescription, clusterPaths } from './local/description.ts';
import { needsLocalCluster, notForDeployment } from '../operations/misplaced.ts';
import { selectCluster, type Selection } from './selection.ts';
import type { Cluster, Target } from '../operations/target.ts';

async function targetOf(selection: Selection, options: Options, prefersSocket = false): Promise<Target> {
  switch (selection.kind) {
    case 'local':
      return (await import('./local/target.ts')).localTarget(selection.name);
    case 'deployed':
      return (await import('./servers/target.ts')).serversTarget(selection, options, prefersSocket);
    default:
      return (await import('./external/target.ts')).externalTarget(selection, options['config']);
  }
}

/** The cluster that `--name`, `--config`, `--socket` or `--endpoint` selects. */
export async function findTarget(options: Options, { prefersSocket = false } = {}): Promise<Target> {
  return targetOf(selectCluster(options, process.env, prefersSocket), options, prefersSocket);
}

/** @throws {RegentError} `REGENT_NOT_NOW` if the daemon stands by, unless `allowsStandby` says that a standby can serve the command */
export async function findCluster(options: Options, { prefersSocket = false, allowsStandby = false } = {}): Promise<Cluster> {
  const cluster = await (await findTarget(options, { prefersSocket })).connect();
  if (!allowsStandby) requireActive(cluster.standby);
  return cluster;
}

/** A stopped local cluster still has logs. A daemon of `run` with the same name, or the socket that it left behind, must not hide them. */
export async function targetForLogs(options: Options): Promise<Target> {
  const selection = selectCluster(options, process.env);
  const target = await targetOf(selection, options);
  const { kind, name } = selection;
  if (kind !== 'socket' || name === undefined || (options['config'] ?? options['socket']) !== undefined) return target;
  const isDaemonDown = (): Promise<boolean> =>
    target.connect().then(
      () => false,
      (error: unknown) => hasCode(error, 'REGENT_NO_DAEMON'),
    );
  const isLocal = readDescription(name) !== null || (existsSync(clusterPaths(name).state) && (await isDaemonDown()));
  return isLocal ? targetOf({ kind: 'local', name }, options) : target;
}

/** A cluster of `run` must be named unambiguously, so that neither a cleanup script nor a repeated `down` of a local cluster removes it. */
export function targetToStop(options: Options, warn: (message: string) => void): Promise<Target> {
  const selection = selectCluster(options, process.env);
  const { kind, name = 'regent' } = selection;
  const hasAddress = ['config', 'socket', 'endpoint'].some((flag) => options[flag] !== undefined);
  if (kind === 'local' || kind === 'deployed' || hasAddress) return targetOf(selection, options);
  const hasNameOption = options['name'] !== undefined && options['name'] !== process.env['REGENT_NAME'];
  if (hasNameOption && options['purge'] !== true && !existsSync(clusterPaths(name).state)) return targetOf(selection, options);
  warn('this acts on the local cluster only; to stop a cluster of `run`, pass --config, --socket or --endpoint');
  return targetOf({ kind: 'local', name }, options);
}

/** A cluster file selects its servers, even beside an address option. */
export function targetToUpgrade(options: Options): Promise<Target> {
  const { config } = options;
  return findTarget(typeof config === 'string' && 'hosts' in fileSource(config).values ? { config } : options);
}

/** The cluster does not exist yet, so the options decide what is created. */
export function targetToRestore(options: Options): Promise<Target> {
  const sources = sourcesOf(options, process.env);
  const { name } = readSettings(sources);
  if (options['share'] !== undefined) return targetOf(selectRun(name), options);
  const { config } = options;
  const hasHosts = config !== undefined && sources[0]?.values['hosts'] !== undefined;
  return hasHosts ? findTarget({ config }) : targetOf({ kind: 'local', name }, options);
}

/** `doctor` checks what the settings would start. It reports an invalid selection as an invalid setting, so none is thrown here. */
export async function targetToExamine(options: Options, sources: readonly SettingSource[], name: string): Promise<Target> {
  const selection = await Promise.try(selectCluster, options, process.env, false).catch(() => null);
  if (selection?.kind === 'deployed') return targetOf(selection, options);
  const isForRun = sources.some(({ values }) => ['infra-etcd', 'key-file', 'network'].some((flag) => values[flag] !== undefined));
  return targetOf(isForRun ? selectRun(name) : { kind: 'local', name }, options);
}

const selectRun = (name: string): Selection => ({ kind: 'socket', name, socket: defaultSocketPath(name) });

/**
 * The name of a local cluster, which need not be running.
 *
 * @param instead what to do on servers; `NAME` stands for the cluster's name
 * @throws {UsageError} if the options select any other cluster
 */
export function findLocalName(options: Options, command: string, instead: string): string {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'local') return selection.name;
  if (selection.kind === 'deployed') throw notForDeployment(command, selection.name, instead.replace('NAME', selection.name));
  throw needsLocalCluster(command);
}
