import { maxEtcdQuotaMib } from './etcd-limits.ts';
import { quorumLossPolicies, type OnQuorumLoss } from './quorum-recovery.ts';
import { UsageError } from './errors.ts';
import { sizes } from './orders.ts';
import { parseMasters } from './masters.ts';
import type { Containerizer } from './task-info.ts';

/**
 * The settings of a cluster: one table that feeds the command line, the environment (`REGENT_…`), the configuration file, its
 * schema and the help.
 */
export interface Settings {
  readonly name: string;
  readonly nodes: number;
  readonly agents: number;
  readonly listen: string;
  readonly tls: boolean;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly insecure: boolean;
  readonly hostNames: readonly string[] | undefined;
  readonly allowOrigin: readonly string[] | undefined;
  readonly trustedProxy: readonly string[] | undefined;
  readonly pool: string | undefined;
  readonly cpus: number;
  /** MiB; where absent, `up` takes `memoryByDefault`, and on a Mesos of the user's `memoryOnForeignMesosMib` holds. */
  readonly mem: number | undefined;
  readonly image: string | undefined;
  readonly notebook: 'full' | 'minimal';
  readonly requirements: string | undefined;
  readonly mesos: string | undefined;
  readonly mesosPrincipal: string | undefined;
  readonly mesosSecretFile: string | undefined;
  readonly mesosCa: string | undefined;
  readonly mesosRoles: readonly string[];
  readonly containerizer: Containerizer | undefined;
  readonly calicoBinDir: string | undefined;
  readonly network: string | undefined;
  readonly networkPolicy: 'write' | 'check' | 'off';
  readonly infraEtcd: readonly string[] | undefined;
  readonly infraEtcdCa: string | undefined;
  readonly infraEtcdCert: string | undefined;
  readonly infraEtcdKey: string | undefined;
  readonly infraEtcdLogin: string | undefined;
  readonly keyFile: string | undefined;
  readonly socket: string | undefined;
  readonly storage: string | undefined;
  readonly heartbeatMs: number | 'auto';
  readonly electionMs: number | 'auto';
  readonly stallMs: number | undefined;
  readonly etcdFsync: 'auto' | 'always';
  /** MiB; default: see `etcdLimits`. */
  readonly etcdQuota: number | undefined;
  readonly standby: 'warm' | 'cold';
  readonly onQuorumLoss: OnQuorumLoss;
  readonly standbys: number;
  readonly masters: 1 | 3;
  readonly logLevel: string;
  readonly inspect: string;
  readonly allowControl: boolean;
}

type Key = keyof Settings;

/** Commands that take settings as options. */
export type SettingsCommand = 'up' | 'run' | 'rig';

/** Reads text; `null` where it is not allowed. */
export interface Reader<T> {
  (text: string): T | null;
  /** The same as JSON Schema, for a file: it may allow more where only code can tell. Any text where absent. */
  readonly schema?: Readonly<Record<string, unknown>>;
}

export interface SettingSpec<K extends Key = Key> {
  readonly key: K;
  readonly flag: string;
  /** Empty for a switch, which is `true` when it is given. */
  readonly placeholder: string;
  readonly help: string;
  readonly allowed: string;
  readonly fallback: Settings[K];
  readonly read: Reader<Settings[K]>;
  /** A path: kept whole, because what reads it later works in another folder. */
  readonly isPath?: true;
  /** Which commands take it as an option; all of them take it from a file or the environment. */
  readonly commands: readonly SettingsCommand[];
}

/** Whether a cluster may have that name: a DNS label, because containers are called after it, and folders that `down` takes away. */
export function isClusterName(value: string): boolean {
  return value.length <= 24 && clusterName.test(value);
}

const clusterName = /^[a-z]([a-z0-9-]*[a-z0-9])?$/;

function withSchema<T>(schema: Readonly<Record<string, unknown>>, read: (text: string) => T | null): Reader<T> {
  return Object.assign((given: string) => read(given), { schema });
}

function wholeNumber(min: number, max: number): Reader<number> {
  return withSchema({ type: 'integer', minimum: min, maximum: max }, (text) => {
    if (!/^\d+$/.test(text)) return null;
    const value = Number(text);
    return value >= min && value <= max ? value : null;
  });
}

/** A whole number, or the word that leaves it to Regent. */
function wholeNumberOrAuto(min: number, max: number): Reader<number | 'auto'> {
  const number = wholeNumber(min, max);
  return withSchema({ oneOf: [{ const: 'auto' }, number.schema] }, (text) => (text === 'auto' ? 'auto' : number(text)));
}

function decimal(min: number, max: number): Reader<number> {
  return withSchema({ type: 'number', minimum: min, maximum: max }, (text) => {
    if (!/^\d+(\.\d{1,3})?$/.test(text)) return null;
    const value = Number(text);
    return value >= min && value <= max ? value : null;
  });
}

function oneOf<T extends string>(...values: readonly T[]): Reader<T> {
  return withSchema({ enum: values }, (text) => values.find((value) => value === text) ?? null);
}

function matching(pattern: RegExp, read: (text: string) => string | null = (value) => value): Reader<string> {
  return withSchema({ type: 'string', pattern: pattern.source }, (value) => (pattern.test(value) ? read(value) : null));
}

/** Separated by commas; in a file they may be a list. */
function listOf(read: (text: string) => readonly string[] | null): Reader<readonly string[]> {
  return withSchema(
    {
      oneOf: [
        { type: 'string', minLength: 1 },
        { type: 'array', items: { type: 'string', minLength: 1 }, minItems: 1 },
      ],
    },
    read,
  );
}

function separated(value: string, part: RegExp): readonly string[] | null {
  const parts = value.split(',');
  return parts.every((one) => part.test(one)) ? parts : null;
}

const yesOrNo = withSchema({ type: 'boolean' }, (value) => (value === 'true' ? true : value === 'false' ? false : null));

const text = withSchema({ type: 'string', minLength: 1 }, (value) => (value === '' ? null : value));
const address = /^\d{1,3}(\.\d{1,3}){3}:\d{1,5}$/;

/** Mesos' rules for a role (Apache Mesos documentation, "Roles"); `*` is every framework's default. */
function roles(value: string): readonly string[] | null {
  const isRole = (role: string): boolean =>
    role === '*' || role.split('/').every((part) => /^[^\s/*-][^\s/*]*$/.test(part) && part !== '.' && part !== '..');
  const given = value.split(',');
  return given.every(isRole) && new Set(given).size === given.length ? given : null;
}

function spec<K extends Key>(value: SettingSpec<K>): SettingSpec<K> {
  return value;
}

export const settingSpecs = [
  spec({
    key: 'name',
    flag: 'name',
    placeholder: 'NAME',
    help: 'cluster name',
    allowed: 'a DNS label: lower-case letters, digits and hyphens, beginning with a letter, at most 24',
    fallback: 'regent',
    read: withSchema({ type: 'string', pattern: clusterName.source, maxLength: 24 }, (value) => (isClusterName(value) ? value : null)),
    commands: ['up', 'run', 'rig'],
  }),
  spec({
    key: 'nodes',
    flag: 'nodes',
    placeholder: 'N',
    help: 'number of containers, each an etcd voter',
    allowed: `a whole number from ${sizes.least} to ${sizes.most}`,
    fallback: 3,
    read: wholeNumber(sizes.least, sizes.most),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'agents',
    flag: 'agents',
    placeholder: 'N',
    help: 'number of local Mesos agents',
    allowed: 'a whole number from 1 to 9',
    fallback: 3,
    read: wholeNumber(1, 9),
    commands: ['up', 'rig'],
  }),
  spec({
    key: 'listen',
    flag: 'listen',
    placeholder: 'ADDRESS:PORT',
    help: 'address at which Jupyter is served',
    allowed: 'an IPv4 address and a port, such as 127.0.0.1:8888',
    fallback: '127.0.0.1:8888',
    read: matching(address, (value) => (parseListen(value) === null ? null : value)),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'tls',
    flag: 'tls',
    placeholder: '',
    help: 'serve Jupyter and the inspector over TLS; without tls-cert, `up` creates a certificate and a CA',
    allowed: 'true or false',
    fallback: false,
    read: yesOrNo,
    commands: ['up'],
  }),
  spec({
    key: 'tlsCert',
    flag: 'tls-cert',
    placeholder: 'FILE',
    isPath: true,
    help: 'PEM certificate chain for Jupyter and the inspector; the gateway reloads it when it changes',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'tlsKey',
    flag: 'tls-key',
    placeholder: 'FILE',
    isPath: true,
    help: "the certificate's private key, in PEM (mode 0600)",
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'insecure',
    flag: 'insecure',
    placeholder: '',
    help: 'allow plain HTTP on a non-loopback address',
    allowed: 'true or false',
    fallback: false,
    read: yesOrNo,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'hostNames',
    flag: 'host-names',
    placeholder: 'NAME[,NAME]',
    help: 'hostnames of this machine; the inspector accepts them, and `up --tls` adds them to its certificate',
    allowed: 'DNS names, separated by commas, such as lab.example.org',
    fallback: undefined,
    read: listOf((value) => separated(value, /^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/)),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'allowOrigin',
    flag: 'allow-origin',
    placeholder: 'ORIGIN[,ORIGIN]',
    help: "other web origins that may call Jupyter with the user's session",
    allowed: 'origins as browsers write them, separated by commas, such as https://hub.example.org',
    fallback: undefined,
    read: listOf((value) => separated(value, /^https?:\/\/[a-z0-9.-]+(:\d+)?$/)),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'trustedProxy',
    flag: 'trusted-proxy',
    placeholder: 'ADDRESS[,ADDRESS]',
    help: 'reverse proxies whose X-Forwarded-Proto, -Host and -For headers are trusted',
    allowed: 'IPv4 addresses, separated by commas',
    fallback: undefined,
    read: listOf((value) => (value.split(',').every(isIpv4) ? value.split(',') : null)),
    commands: ['up'],
  }),
  spec({
    key: 'pool',
    flag: 'pool',
    placeholder: 'CIDR',
    help: 'the Calico pool of container addresses',
    allowed: 'an IPv4 network of 64 addresses or more that hosts may have, such as 10.60.0.0/16',
    fallback: undefined,
    read: matching(/^\d{1,3}(\.\d{1,3}){3}\/\d{1,2}$/, (value) => (isPool(value) ? value : null)),
    commands: ['up', 'rig'],
  }),
  spec({
    key: 'cpus',
    flag: 'cpus',
    placeholder: 'N',
    help: 'CPUs per container',
    allowed: 'a number from 0.1 to 64, at most three decimals',
    fallback: 0.5,
    read: decimal(0.1, 64),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'mem',
    flag: 'mem',
    placeholder: 'MIB',
    help: 'MiB of memory per container (default: half of the RAM divided by nodes, within 512 to 2048; 1024 on your own Mesos)',
    allowed: 'a whole number from 256 to 1048576',
    fallback: undefined,
    read: wholeNumber(256, 1_048_576),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'image',
    flag: 'image',
    placeholder: 'IMAGE',
    help: 'the node image: a file for `up`, a name for `run`',
    allowed: 'the path of an image archive, or an image name',
    fallback: undefined,
    read: text,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'notebook',
    flag: 'notebook',
    placeholder: 'KIND',
    help: 'preinstalled packages; full adds numpy, pandas and matplotlib',
    allowed: 'full or minimal',
    fallback: 'full',
    read: oneOf<Settings['notebook']>('full', 'minimal'),
    commands: ['up', 'rig'],
  }),
  spec({
    key: 'requirements',
    flag: 'requirements',
    placeholder: 'FILE',
    isPath: true,
    help: 'extra Python packages to build into the node image',
    allowed: 'a file as `pip install -r` takes it',
    fallback: undefined,
    read: text,
    commands: ['up', 'rig'],
  }),
  spec({
    key: 'mesos',
    flag: 'mesos',
    placeholder: 'URL',
    help: 'Mesos masters (default: the embedded Mesos)',
    allowed: 'http://host:port, a list of them, or zk://host:port,…/path',
    fallback: undefined,
    read: withSchema({ type: 'string', minLength: 1 }, (value) => (parseMasters(value) === null ? null : value)),
    commands: ['up', 'run', 'rig'],
  }),
  spec({
    key: 'mesosPrincipal',
    flag: 'mesos-principal',
    placeholder: 'NAME',
    help: 'principal for framework authentication',
    allowed: 'a name without spaces and colons',
    fallback: undefined,
    read: matching(/^[^\s:]+$/),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'mesosSecretFile',
    flag: 'mesos-secret-file',
    placeholder: 'FILE',
    isPath: true,
    help: "the principal's secret (mode 0600)",
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'mesosCa',
    flag: 'mesos-ca',
    placeholder: 'FILE',
    isPath: true,
    help: 'PEM CA certificate of Mesos masters that use TLS',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['up', 'run'],
  }),
  spec({
    key: 'mesosRoles',
    flag: 'mesos-roles',
    placeholder: 'ROLE[,ROLE]',
    help: 'Mesos roles to subscribe with; reserved resources are used first',
    allowed: 'Mesos roles, separated by commas, such as * or web/staging',
    fallback: ['*'],
    read: listOf(roles),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'containerizer',
    flag: 'containerizer',
    placeholder: 'KIND',
    help: 'Mesos containerizer (default: detected from the agents)',
    allowed: "docker, where Mesos' Docker executor joins CNI networks, or mesos",
    fallback: undefined,
    read: oneOf<Containerizer>('docker', 'mesos'),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'calicoBinDir',
    flag: 'calico-bin',
    placeholder: 'DIR',
    isPath: true,
    help: 'directory with the Calico binaries (default: the embedded ones)',
    allowed: 'a folder with calico, calico-ipam and calico-felix',
    fallback: undefined,
    read: text,
    commands: ['up', 'rig'],
  }),
  spec({
    key: 'network',
    flag: 'network',
    placeholder: 'NETWORK',
    help: 'the Calico network that containers join',
    allowed: 'the name of a CNI network',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'networkPolicy',
    flag: 'network-policy',
    placeholder: 'KIND',
    help: 'write a Calico policy that isolates the containers, only check your own policies, or do neither',
    allowed: 'write, check or off',
    fallback: 'write',
    read: oneOf<Settings['networkPolicy']>('write', 'check', 'off'),
    commands: ['run'],
  }),
  spec({
    key: 'infraEtcd',
    flag: 'infra-etcd',
    placeholder: 'URL[,URL]',
    help: 'etcd that stores the state of Calico and the daemon',
    allowed: 'http:// or https:// URLs, separated by commas',
    fallback: undefined,
    read: listOf((value) => (value.split(',').every((part) => /^https?:\/\/[^\s]+$/.test(part)) ? value.split(',') : null)),
    commands: ['run'],
  }),
  spec({
    key: 'infraEtcdCa',
    flag: 'infra-etcd-ca',
    placeholder: 'FILE',
    isPath: true,
    help: 'PEM CA certificate of the infra etcd (default: the system trust store)',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'infraEtcdCert',
    flag: 'infra-etcd-cert',
    placeholder: 'FILE',
    isPath: true,
    help: 'PEM client certificate for the infra etcd; reloaded when it changes',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'infraEtcdKey',
    flag: 'infra-etcd-key',
    placeholder: 'FILE',
    isPath: true,
    help: "that certificate's private key, in PEM (mode 0600)",
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'infraEtcdLogin',
    flag: 'infra-etcd-login',
    placeholder: 'FILE',
    isPath: true,
    help: 'a file with USER:PASSWORD (mode 0600), for an infra etcd with authentication',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'keyFile',
    flag: 'key-file',
    placeholder: 'FILE',
    isPath: true,
    help: "the key that the cluster's secrets are encrypted with (mode 0600)",
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'socket',
    flag: 'socket',
    placeholder: 'PATH',
    isPath: true,
    help: 'the UNIX socket at which the daemon answers `status`',
    allowed: 'a path',
    fallback: undefined,
    read: text,
    commands: ['run'],
  }),
  spec({
    key: 'storage',
    flag: 'storage',
    placeholder: 'PATH',
    help: "the folder on each agent that holds the shared storage as `share`; an agent's attribute `storage` overrides it",
    allowed: 'an absolute path',
    fallback: undefined,
    read: matching(/^\//),
    commands: ['run'],
  }),
  spec({
    key: 'heartbeatMs',
    flag: 'heartbeat-ms',
    placeholder: 'MS',
    help: "etcd's heartbeat interval, in milliseconds; auto: a tenth of the election timeout",
    allowed: 'auto, or a whole number from 5 to 5000',
    fallback: 'auto',
    read: wholeNumberOrAuto(5, 5_000),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'electionMs',
    flag: 'election-ms',
    placeholder: 'MS',
    help: "etcd's election timeout in milliseconds, at least five heartbeats; auto derives it from stall-ms (see `status --verbose`)",
    allowed: 'auto, or a whole number from 25 to 50000',
    fallback: 'auto',
    read: wholeNumberOrAuto(25, 50_000),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'stallMs',
    flag: 'stall-ms',
    placeholder: 'MS',
    help: 'expected scheduling, disk or network stall on the agents, in milliseconds; `up` measures it',
    allowed: 'a whole number from 0 to 60000',
    fallback: undefined,
    read: wholeNumber(0, 60_000),
    commands: ['run'],
  }),
  spec({
    key: 'etcdFsync',
    flag: 'etcd-fsync',
    placeholder: 'WHEN',
    help: 'whether etcd syncs its writes to disk; auto does not, because a lost container is never restarted',
    allowed: 'auto or always',
    fallback: 'auto',
    read: oneOf<Settings['etcdFsync']>('auto', 'always'),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'etcdQuota',
    flag: 'etcd-quota',
    placeholder: 'MIB',
    help: 'size of the keys in etcd above which it refuses puts, in MiB (default: an eighth of mem, at most 256)',
    allowed: `a whole number from 16 to ${maxEtcdQuotaMib}`,
    fallback: undefined,
    read: wholeNumber(16, maxEtcdQuotaMib),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'standby',
    flag: 'standby',
    placeholder: 'KIND',
    help: 'warm preloads Jupyter in every container (up to 140 MB) for fast failover; cold starts it on failover',
    allowed: 'warm or cold',
    fallback: 'warm',
    read: oneOf<Settings['standby']>('warm', 'cold'),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'onQuorumLoss',
    flag: 'on-quorum-loss',
    placeholder: 'WHAT',
    help:
      'when to force a new etcd cluster after most members have died: auto, if no user write can be lost; ' +
      'accept-loss, always; ask, only on `regent recover`',
    allowed: 'auto, accept-loss or ask',
    fallback: 'auto',
    read: oneOf<Settings['onQuorumLoss']>(...quorumLossPolicies),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'standbys',
    flag: 'standbys',
    placeholder: 'N',
    help: 'number of standby daemons that can take over from the active one',
    allowed: 'a whole number from 0 to 2',
    fallback: 0,
    read: wholeNumber(0, 2),
    commands: ['up'],
  }),
  spec({
    key: 'masters',
    flag: 'masters',
    placeholder: 'N',
    help: 'number of embedded Mesos masters; 3 installs ZooKeeper for their election',
    allowed: '1 or 3',
    fallback: 1,
    read: withSchema({ enum: [1, 3] }, (value) => (value === '1' ? 1 : value === '3' ? 3 : null)),
    commands: ['up'],
  }),
  spec({
    key: 'logLevel',
    flag: 'log-level',
    placeholder: 'LEVEL',
    help: 'daemon log level',
    allowed: 'fatal, error, warn, info, debug or trace',
    fallback: 'info',
    read: oneOf('fatal', 'error', 'warn', 'info', 'debug', 'trace'),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'inspect',
    flag: 'inspect',
    placeholder: 'ADDRESS:PORT',
    help: 'address of the inspector',
    allowed: 'an IPv4 address and a port, 0 for any that is free, such as 127.0.0.1:7000; or off',
    fallback: '127.0.0.1:0',
    read: matching(new RegExp(`^off$|${address.source}`), (value) => (value === 'off' || parseInspect(value) !== null ? value : null)),
    commands: ['up', 'run'],
  }),
  spec({
    key: 'allowControl',
    flag: 'allow-control',
    placeholder: '',
    help: 'allow sending events to the statecharts from the URL of `regent inspect --control`',
    allowed: 'true or false',
    fallback: false,
    read: yesOrNo,
    commands: ['up', 'run'],
  }),
] as const satisfies readonly SettingSpec[];

/** Memory of each container where none is set and the agents are other machines. */
export const memoryOnForeignMesosMib = 1024;

/**
 * Memory of each container where none is set, in MiB: half of the machine's is left to everything else. Below 512 a second kernel has
 * no room; above 2048 it is a wish of its own.
 */
export function memoryByDefault(machineMib: number, nodes: number): number {
  return Math.max(512, Math.min(2048, Math.floor(machineMib / 2 / nodes)));
}

/** `REGENT_…` name of a setting's environment variable. */
export function environmentName(flag: string): string {
  return `REGENT_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** One place that settings come from; later ones override earlier ones. */
export interface SettingSource {
  /** Such as `--nodes`, `REGENT_NODES` or `regent.yaml, key nodes`. */
  readonly place: (flag: string) => string;
  /** Text by flag name; values that a file holds as numbers arrive as text, too. */
  readonly values: Readonly<Record<string, string | undefined>>;
}

/** Reads what one place says of one setting. */
export function readSetting({ read, allowed }: Pick<SettingSpec, 'read' | 'allowed'>, given: string, place: string): Settings[Key] {
  const value = read(given);
  if (value === null) throw new UsageError(`${place}: "${given}" is not allowed`, { next: `Give ${allowed}.` });
  return value;
}

/** Reads all sources in order; a value that is not allowed names itself, its place and what is allowed. */
export function readSettings(sources: readonly SettingSource[]): Settings {
  const settings: Record<string, unknown> = {};
  const places: Partial<Record<Key, string>> = {};
  for (const spec of settingSpecs) {
    const { key, flag, fallback } = spec;
    settings[key] = fallback;
    for (const source of sources) {
      const given = source.values[flag];
      if (given === undefined) continue;
      settings[key] = readSetting(spec, given, source.place(flag));
      places[key] = source.place(flag);
    }
  }
  const result = settings as unknown as Settings;
  const { heartbeatMs, electionMs } = result;
  if (heartbeatMs !== 'auto' && electionMs !== 'auto' && electionMs < 5 * heartbeatMs) {
    throw new UsageError(
      `${places.electionMs ?? 'election-ms'}: an election timeout of ${electionMs} ms is less than five heartbeats of ${heartbeatMs} ms`,
      {
        next: 'Give election-ms at least five times heartbeat-ms (etcd refuses less).',
      },
    );
  }
  return result;
}

/**
 * Refuses what would show tokens and notebooks to other machines.
 *
 * @throws {UsageError} where Jupyter or the inspector would be served to them without TLS, or half of a certificate is given
 */
export function requireSafeAddresses({ listen, inspect, tls, tlsCert, tlsKey, insecure }: Settings): void {
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new UsageError('tls-cert and tls-key belong together, and one of them is missing', { next: 'Give both, or --tls alone.' });
  if (tls || tlsCert !== undefined || insecure) return;
  for (const [flag, address] of Object.entries({ listen, inspect })) {
    const why = whyNotPlain(address);
    if (why !== null) throw new UsageError(`--${flag}: ${why}`, { next: nextToPlain });
  }
}

/** Why nothing may be served there without TLS; `null` where only this machine can read along. */
export function whyNotPlain(listen: string): string | null {
  if (listen === 'off' || listen.startsWith('127.')) return null;
  return `${listen} is reached by other machines, and without TLS whatever is on the way reads tokens and notebooks`;
}

const nextToPlain =
  'Give --tls, or --tls-cert and --tls-key; or stay at 127.0.0.1 and use `ssh -L`; --insecure is for a network that keeps others out.';

/** Splits `ADDRESS:PORT`; `null` where it is not one. */
export function parseListen(value: string): { address: string; port: number } | null {
  const match = /^(\d{1,3}(?:\.\d{1,3}){3}):(\d{1,5})$/.exec(value);
  const address = match?.[1];
  const port = Number(match?.[2]);
  if (address === undefined || !isIpv4(address) || port < 1 || port > 65_535) return null;
  return { address, port };
}

/** As `parseListen`; port 0 is any that is free. */
export function parseInspect(value: string): { address: string; port: number } | null {
  const address = /^(.*):0$/.exec(value)?.[1];
  if (address !== undefined) return parseListen(`${address}:1`) === null ? null : { address, port: 0 };
  return parseListen(value);
}

/** Where the inspector of the daemon in charge listens, beside the daemon's own socket, when several daemons have one address. */
export function inspectorPath(socket: string): string {
  return socket.replace(/[^/]*$/, 'inspector.sock');
}

/** A leading zero would be read as octal by some. */
function isIpv4(value: string): boolean {
  const parts = value.split('.');
  return parts.length === 4 && parts.every((part) => Number(part) <= 255 && String(Number(part)) === part);
}

/** A network, with no bit set behind its prefix. */
/**
 * Whether hosts may have addresses that begin so: neither "this network", loopback, multicast nor what is reserved (RFC 6890, RFC 1112).
 */
function isForHosts(firstOctet: number): boolean {
  return firstOctet > 0 && firstOctet < 224 && firstOctet !== 127;
}

function isPool(value: string): boolean {
  const match = /^(\d{1,3}(?:\.\d{1,3}){3})\/([1-9]\d?)$/.exec(value);
  const address = match?.[1];
  const bits = Number(match?.[2]);
  if (address === undefined || !isIpv4(address) || bits < 8 || bits > 26) return false;
  const number = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  return number % 2 ** (32 - bits) === 0 && isForHosts(number >>> 24);
}
