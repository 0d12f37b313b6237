/** Converts a TaskInfo to the body of Docker's create-container request. */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { thousandthsOf } from '../../../protocols/mesos/resources.ts';
import { resourcesInMessage } from '../amounts.ts';

interface Parameter {
  readonly key: string;
  readonly value: string;
}

interface DockerInfo {
  readonly image: string;
  readonly network?: string;
  readonly privileged?: boolean;
  readonly parameters?: readonly Parameter[];
}

interface VolumeMessage {
  readonly container_path: string;
  readonly host_path?: string;
  readonly mode: string;
}

export interface NetworkInfo {
  readonly name?: string;
  readonly labels?: { readonly labels: readonly { readonly key: string; readonly value?: string }[] };
}

/** Returns the CNI network that the task requests, or `null` if it requests none. */
export function cniNetworkOf(info: Message): NetworkInfo | null {
  const container = info['container'] as { docker?: DockerInfo; network_infos?: readonly NetworkInfo[] };
  if (container.docker?.network !== 'USER') return null;
  return container.network_infos?.find(({ name }) => name !== undefined) ?? null;
}

/**
 * @param labels set on the container so that a restarted agent can find its own containers
 * @throws if a Docker parameter is unknown, because silently ignoring one could be unsafe
 */
export function containerConfig(info: Message, labels: Readonly<Record<string, string>>): object {
  const container = info['container'] as { docker: DockerInfo; volumes?: readonly VolumeMessage[]; hostname?: string };
  const { docker, volumes = [] } = container;
  const command = (info['command'] ?? {}) as {
    shell?: boolean;
    value?: string;
    arguments?: readonly string[];
    environment?: { variables?: readonly { name: string; value?: string }[] };
  };
  const resources = resourcesInMessage(info);
  const cpus = thousandthsOf(resources, 'cpus');
  const memory = (thousandthsOf(resources, 'mem') / 1000) * 1024 * 1024;
  const host: Record<string, unknown> = {
    NetworkMode: docker.network === 'HOST' ? 'host' : docker.network === 'BRIDGE' ? 'bridge' : 'none',
    Privileged: docker.privileged === true,
    Binds: volumes.map(({ host_path, container_path, mode }) => `${host_path ?? container_path}:${container_path}:${mode.toLowerCase()}`),
    // As in Mesos's Docker containerizer, CPUs are a share and memory is a limit.
    CpuShares: Math.max(2, Math.round((cpus * 1024) / 1000)),
    Memory: memory,
    MemorySwap: memory,
    RestartPolicy: { Name: 'no' },
    LogConfig: { Type: 'json-file', Config: { 'max-size': '4m', 'max-file': '2' } },
  };
  const config: Record<string, unknown> = {
    Image: docker.image,
    Env: (command.environment?.variables ?? []).map(({ name, value }) => `${name}=${value ?? ''}`),
    Labels: labels,
    HostConfig: host,
  };
  if (container.hostname !== undefined) config['Hostname'] = container.hostname;
  if (command.shell !== false && command.value !== undefined) {
    config['Entrypoint'] = ['/bin/sh', '-c'];
    config['Cmd'] = [command.value];
  } else if (command.value !== undefined || command.arguments !== undefined) {
    config['Cmd'] = [...(command.value === undefined ? [] : [command.value]), ...(command.arguments ?? [])];
  }
  for (const { key, value } of docker.parameters ?? []) applyParameter(config, host, key, value);
  return config;
}

/** Computes a field's new value from a parameter and the field's current value. */
type Merge = (value: string, current: unknown) => unknown;

const appendItem: Merge = (value, current = []) => [...(current as string[]), value];
const isTrue: Merge = (value) => value === 'true';

function addEntry(separator: RegExp): Merge {
  return (value, current) => {
    const [name = '', text = ''] = value.split(separator);
    return { ...(current as object | undefined), [name]: text };
  };
}

/** The supported options of `docker run`, each with the field of the request that it sets. */
const parameters = new Map<string, readonly [section: 'config' | 'host', field: string, merge: Merge]>([
  ['hostname', ['config', 'Hostname', String]],
  ['user', ['config', 'User', String]],
  ['workdir', ['config', 'WorkingDir', String]],
  ['env', ['config', 'Env', appendItem]],
  ['label', ['config', 'Labels', addEntry(/=(.*)/s)]],
  ['dns', ['host', 'Dns', appendItem]],
  ['cap-add', ['host', 'CapAdd', appendItem]],
  ['cap-drop', ['host', 'CapDrop', appendItem]],
  ['security-opt', ['host', 'SecurityOpt', appendItem]],
  ['volume', ['host', 'Binds', appendItem]],
  ['sysctl', ['host', 'Sysctls', addEntry(/=(.*)/s)]],
  ['tmpfs', ['host', 'Tmpfs', addEntry(/:(.*)/s)]],
  ['init', ['host', 'Init', isTrue]],
  ['read-only', ['host', 'ReadonlyRootfs', isTrue]],
  ['pids-limit', ['host', 'PidsLimit', Number]],
  ['cgroup-parent', ['host', 'CgroupParent', String]],
]);

function applyParameter(config: Record<string, unknown>, host: Record<string, unknown>, key: string, value: string): void {
  const parameter = parameters.get(key);
  if (parameter === undefined) throw new Error(`the Docker parameter ${key} is not known to this agent`);
  const [section, field, merge] = parameter;
  const target = section === 'host' ? host : config;
  target[field] = merge(value, target[field]);
}

/** Whether a non-Docker task requests an image or a named network, which a plain process cannot provide. */
export function needsContainer(info: Message): boolean {
  const container = info['container'] as { mesos?: { image?: unknown }; network_infos?: readonly NetworkInfo[] } | undefined;
  return container?.mesos?.image !== undefined || container?.network_infos?.some(({ name }) => name !== undefined) === true;
}
