/** What the parts of the cluster store share: the client, the key layout and the last known values. */
import { createEtcdJsonClient, type Compare, type EtcdJsonClient, type EtcdServers, type KeyValue } from '../clients/etcd-json.ts';
import { storedRouteKey } from '../../domain/jupyter/jupyter-route.ts';
import { stretch } from '../timeouts.ts';
import { storeFailure } from './failure.ts';
import { ensureKeyFile, readKeyFile, type SealingKey } from './key-file.ts';
import { Mirror } from './mirror.ts';
import { formatKey, requireStoreFormat } from './store-format.ts';

export interface ClusterStoreOptions {
  readonly endpoints: EtcdServers;
  readonly clusterName: string;
  /** The file with the 32-byte key that encrypts the secrets. It is created with mode 0600 if it is missing. */
  readonly keyFile: string;
  /** Never creates or migrates the key file or a secret: the daemon that uses them may not know the new format. */
  readonly readOnly?: boolean;
  /** The daemon that becomes active records this in the store's format. */
  readonly hasLogins?: boolean;
}

export interface StoreConnection extends Required<ClusterStoreOptions> {
  readonly etcd: EtcdJsonClient;
  readonly prefix: string;
  readonly key: Readonly<
    Record<
      | 'format'
      | 'daemon'
      | 'frameworkId'
      | 'names'
      | 'route'
      | 'commands'
      | 'rollout'
      | 'survivor'
      | 'served'
      | 'marker'
      | 'intents'
      | 'gateways'
      | 'secrets',
      string
    >
  >;
  readonly mirror: Mirror;
  /** Rethrows an error of the client as a `RegentError`. */
  readonly unreachable: (error: unknown) => never;
  readonly checkFormat: () => Promise<void>;
  readonly readKey: (keyFile: string) => SealingKey;
}

export const frameworkIdKey = (clusterName: string): string => `/regent/${clusterName}/framework-id`;

export function connect(options: ClusterStoreOptions): StoreConnection {
  const { endpoints, clusterName, readOnly = false, hasLogins = false } = options;
  const prefix = `/regent/${clusterName}/`;
  const key = {
    format: formatKey(clusterName),
    daemon: `${prefix}daemon`,
    frameworkId: frameworkIdKey(clusterName),
    names: `${prefix}names`,
    route: storedRouteKey(clusterName),
    commands: `${prefix}orders`,
    rollout: `${prefix}rollout`,
    survivor: `${prefix}survivor`,
    served: `${prefix}served`,
    marker: `${prefix}marker`,
    intents: `${prefix}intents/`,
    gateways: `${prefix}gateway/`,
    secrets: `${prefix}secrets/`,
  };
  const etcd = createEtcdJsonClient(endpoints, undefined, undefined, stretch);
  const unreachable = (error: unknown): never => {
    throw storeFailure(endpoints, error);
  };

  const checkFormat = async (): Promise<void> => requireStoreFormat(await etcd.get(key.format).catch(unreachable));
  const readKey = readOnly ? readKeyFile : ensureKeyFile;

  return {
    ...options,
    readOnly,
    hasLogins,
    etcd,
    prefix,
    key,
    mirror: new Mirror(),
    unreachable,
    checkFormat,
    readKey,
  };
}

/** A transaction guard that holds if the key has not been written since this read. */
export const unchangedGuard = (key: string, stored: KeyValue | null): Compare =>
  stored === null ? { key, absent: true } : { key, modRevision: stored.modRevision };
