/**
 * Felix's configuration (Calico 3.31, "Configuring Felix"): environment variables `FELIX_…` first, then this node's
 * FelixConfiguration, then the one called `default`. Names are compared without regard to case, as Felix does.
 */
import type { EtcdAccess } from '../../../adapters/clients/etcd-json.ts';
import type { Json } from './read-json.ts';
import { resourcesPrefix } from './read-snapshot.ts';

/** The settings that are needed before the datastore can be read. */
export interface LocalConfig {
  readonly hostname: string;
  readonly etcd: EtcdAccess & { readonly endpoints: readonly string[] };
  readonly environment: ReadonlyMap<string, string>;
}

export interface Config {
  readonly interfacePrefixes: readonly string[];
  readonly programClusterRoutes: boolean;
  readonly endpointToHost: 'accept' | 'drop';
  readonly denyAction: 'drop' | 'reject';
  readonly dropInvalid: boolean;
  readonly logPrefix: string;
  readonly deviceRouteProtocol: number;
  readonly removeExternalRoutes: boolean;
  readonly forwarding: boolean;
  readonly statusPathPrefix: string | undefined;
  readonly refreshMs: number;
}

/** Parameters that may change without a restart (Felix: "handledConfigChanges"). This implementation uses none of them. */
const ignoredParameters = new Set(['calicoversion', 'clusterguid', 'clustertype', 'healthtimeoutoverrides']);

/** @throws {Error} if the datastore's type or endpoints are missing or invalid */
export function readLocalConfig(env: Readonly<Record<string, string | undefined>>, systemName: string): LocalConfig {
  const environment = new Map(
    Object.entries(env).flatMap(([key, value]) =>
      /^felix_/i.test(key) && value !== undefined ? [[key.slice(6).toLowerCase(), value] as const] : [],
    ),
  );
  const datastore = environment.get('datastoretype') ?? env['DATASTORE_TYPE'];
  if (datastore !== 'etcdv3')
    throw new Error(
      `the only supported datastore is "etcdv3", not "${datastore ?? 'kubernetes'}"; set FELIX_DATASTORETYPE and DATASTORE_TYPE`,
    );
  const endpoints = (environment.get('etcdendpoints') ?? env['ETCD_ENDPOINTS'] ?? '')
    .split(',')
    .map((item) => item.trim().replace(/\/$/, ''))
    .filter((item) => item !== '');
  const invalid = endpoints.find((endpoint) => !/^https?:\/\//.test(endpoint));
  if (endpoints.length === 0 || invalid !== undefined)
    throw new Error(`FELIX_ETCDENDPOINTS must be a list of http:// or https:// addresses, not "${invalid ?? ''}"`);
  const file = (felixName: string, calicoName: string): string | undefined => environment.get(felixName) || env[calicoName] || undefined;
  return {
    hostname: environment.get('felixhostname') ?? systemName.toLowerCase(),
    etcd: {
      endpoints,
      ca: file('etcdcafile', 'ETCD_CA_CERT_FILE'),
      cert: file('etcdcertfile', 'ETCD_CERT_FILE'),
      key: file('etcdkeyfile', 'ETCD_KEY_FILE'),
      // Calico's Felix authenticates by client certificate alone, but etcd's JSON gateway does not use that as an identity.
      login: env['ETCD_LOGIN_FILE'] || undefined,
    },
    environment,
  };
}

/** Merges all sources into the effective parameters, keyed by lower-case name. A change in the result requires a restart. */
export function mergeParameters(local: LocalConfig, values: ReadonlyMap<string, unknown>): ReadonlyMap<string, string> {
  const stored = (name: string): readonly (readonly [string, string])[] => {
    const resource = values.get(`${resourcesPrefix}felixconfigurations/${name}`) as { spec?: Json } | null | undefined;
    return Object.entries(resource?.spec ?? {})
      .filter(([key, value]) => value !== null && value !== '' && !ignoredParameters.has(key.toLowerCase()))
      .map(([key, value]) => [key.toLowerCase(), typeof value === 'string' ? value : JSON.stringify(value)] as const);
  };
  return new Map([...stored('default'), ...stored(`node.${local.hostname}`), ...local.environment]);
}

export function sameParameters(one: ReadonlyMap<string, string>, other: ReadonlyMap<string, string>): boolean {
  return one.size === other.size && [...one].every(([key, value]) => other.get(key) === value);
}

/** Converts a duration such as `90`, `90s` or `1m30s` to milliseconds. */
function durationMs(text: string): number | undefined {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text) * 1000;
  const parts = /^(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?$/.exec(text);
  if (parts === null || text === '') return undefined;
  const [hours, minutes, seconds] = parts.slice(1).map((part: string | undefined) => Number(part ?? 0));
  return ((hours ?? 0) * 3600 + (minutes ?? 0) * 60 + (seconds ?? 0)) * 1000;
}

export function interpret(parameters: ReadonlyMap<string, string>): Config {
  const value = (name: string): string | undefined => parameters.get(name.toLowerCase());
  const is = (name: string, wanted: string): boolean => value(name)?.toLowerCase() === wanted;
  const prefixes = (value('InterfacePrefix') ?? 'cali').split(',').filter((prefix) => /^[\w.-]{1,14}$/.test(prefix));
  const protocol = Number(value('DeviceRouteProtocol') ?? 3);
  return {
    interfacePrefixes: prefixes.length === 0 ? ['cali'] : prefixes,
    programClusterRoutes: is('ProgramClusterRoutes', 'enabled'),
    // RETURN leaves the packet to other tables, as `accept` does in nftables.
    endpointToHost: is('DefaultEndpointToHostAction', 'accept') || is('DefaultEndpointToHostAction', 'return') ? 'accept' : 'drop',
    denyAction: is('NftablesFilterDenyAction', 'reject') || is('IptablesFilterDenyAction', 'reject') ? 'reject' : 'drop',
    dropInvalid: !is('DisableConntrackInvalidCheck', 'true'),
    logPrefix: (value('LogPrefix') ?? 'calico-packet').replaceAll(/[^\w ./:%-]/g, '').slice(0, 27),
    deviceRouteProtocol: Number.isInteger(protocol) && protocol >= 0 && protocol <= 255 ? protocol : 3,
    removeExternalRoutes: !is('RemoveExternalRoutes', 'false'),
    forwarding: !is('IPForwarding', 'disabled'),
    statusPathPrefix: value('EndpointStatusPathPrefix'),
    // Enforce a minimum, because an interval such as 100 ms would saturate the host.
    refreshMs: Math.max(durationMs(value('RouteRefreshInterval') ?? value('RouteRefreshIntervalSecs') ?? '') ?? 90_000, 5_000),
  };
}

export interface LocalSettings {
  readonly health: { readonly host: string; readonly port: number } | undefined;
  readonly logLevel: string;
}

/** Health and logging start before the datastore is read, so only the environment configures them. */
export function localSettings({ environment }: LocalConfig): LocalSettings {
  const isOn = ['true', 'yes', '1', 'enabled'].includes((environment.get('healthenabled') ?? 'false').toLowerCase());
  return {
    health: isOn ? { host: environment.get('healthhost') ?? 'localhost', port: Number(environment.get('healthport') ?? 9099) } : undefined,
    logLevel: environment.get('logseverityscreen') ?? 'Info',
  };
}
