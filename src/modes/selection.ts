/** Decides which cluster a command line refers to, without contacting it. */
import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { defaultSocketPath } from '../api/socket-path.ts';
import { UsageError } from '../domain/errors.ts';
import { environmentName, isClusterName, readSettings } from '../domain/settings.ts';
import { configPath, keyPath, socketPath } from './local/access/cluster-files.ts';
import { isDaemonConfig, selectByHosts, selectByName, type DeployedSelection } from './servers/access/selection.ts';
import { sourcesOf } from '../config/sources.ts';
import type { Environment, Options } from '../config/options.ts';
import type { ExternalSelection } from './external/target.ts';

export type Selection = DeployedSelection | ExternalSelection | { readonly kind: 'local'; readonly name: string };

const selectingFlags = ['name', 'socket', 'endpoint', 'credentials'];

/**
 * @param prefersSocket for a file that offers both a socket and an endpoint
 * @throws {UsageError}
 */
export function selectCluster(options: Options, environment: Environment, prefersSocket = false): Selection {
  if (options['socket'] !== undefined && options['endpoint'] !== undefined)
    throw new UsageError('--socket and --endpoint cannot be used together');
  const all = sourcesOf(pick(options, ['config', ...selectingFlags]), pick(environment, selectingFlags.map(environmentName)));
  const sources = all.map((source) => ({ ...source, values: pick(source.values, selectingFlags) }));
  const { name, socket, endpoint, credentials } = readSettings(sources);
  if (options['credentials'] !== undefined && endpoint === undefined) throw new UsageError('--credentials needs --endpoint URL');
  const givenName = sources.some(({ values }) => values['name'] !== undefined) ? name : undefined;
  const isLocalUp = existsSync(configPath(name));
  const hasOnlyName = givenName !== undefined && ['config', 'socket', 'endpoint'].every((flag) => options[flag] === undefined);
  if (hasOnlyName && isLocalUp) return { kind: 'local', name };

  const hasAddressOption = options['socket'] !== undefined || options['endpoint'] !== undefined;
  if (options['config'] !== undefined && !hasAddressOption) {
    const file = readSettings(
      all.slice(0, 1).map((source) => ({ ...source, values: pick(source.values, ['hosts', 'ssh-user', 'ssh-config']) })),
    );
    if (file.hosts !== undefined) return selectByHosts(name, file.hosts, file);
    if (isDaemonConfig(name, options['config'])) return { kind: 'deployed', name, ssh: null };
  }

  // A configuration file for `run` never refers to a local cluster that happens to have the same name.
  const isRunConfig = options['config'] !== undefined && all[0]?.values['infra-etcd'] !== undefined;
  const decisive = sources.findLast(({ values }) => values['socket'] !== undefined || values['endpoint'] !== undefined);
  if (endpoint !== undefined && decisive?.values['endpoint'] !== undefined) {
    // One file can serve both a workstation and the daemon's host, which has a socket and needs no credentials.
    const isServerConfig = options['config'] !== undefined && decisive === sources[0] && all[0]?.values['api-listen'] !== undefined;
    const hasSocket = isServerConfig && (isRunConfig ? existsSync(socket ?? defaultSocketPath(name)) : isLocalUp);
    if (credentials !== undefined && (!hasSocket || (!prefersSocket && existsSync(credentials))))
      return { kind: 'tls', name: givenName, endpoints: endpoint, credentials };
    if (!hasSocket)
      throw new UsageError('an endpoint needs --credentials FILE', {
        next: "Create the file on the daemon's host with the credentials command.",
      });
  }
  if (socket !== undefined) {
    // `up` ignores the socket in its file.
    if (isLocalUp && givenName !== undefined && !isRunConfig && decisive === sources[0] && !existsSync(socket))
      return { kind: 'local', name };
    const owner = basename(dirname(socket));
    const isLocal = isClusterName(owner) && socket === socketPath(owner) && existsSync(configPath(owner));
    return isLocal && (givenName ?? owner) === owner ? { kind: 'local', name: owner } : { kind: 'socket', name: givenName, socket };
  }
  const hasLocalState = isLocalUp || existsSync(dirname(keyPath(name)));
  const deployed = options['config'] !== undefined || hasLocalState ? null : selectByName(name, givenName === undefined);
  // A daemon on this machine takes precedence over a deployment that is only remembered.
  if (deployed !== null && (deployed.ssh === null || !existsSync(defaultSocketPath(name)))) return deployed;
  if (isRunConfig || (!isLocalUp && existsSync(defaultSocketPath(name)))) return { kind: 'socket', name, socket: defaultSocketPath(name) };
  return { kind: 'local', name };
}

/** The arguments that select the same cluster from any folder. */
export function selectionArguments(options: Options): readonly string[] {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'socket') return ['--socket', resolve(selection.socket)];
  if (selection.kind === 'tls') return ['--endpoint', selection.endpoints.join(','), '--credentials', resolve(selection.credentials)];
  const { config } = options;
  return selection.kind === 'deployed' && typeof config === 'string' ? ['--config', resolve(config)] : ['--name', selection.name];
}

function pick<T>(record: Readonly<Record<string, T>>, keys: readonly string[]): Record<string, T> {
  return Object.fromEntries(Object.entries(record).filter(([key]) => keys.includes(key)));
}
