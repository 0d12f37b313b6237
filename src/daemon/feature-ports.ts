/** The adapters as features get them. The unfenced ones stay with the statechart's composition, which fences them itself. */
import { announceAddresses, type Announcer } from '../adapters/clients/client-addresses.ts';
import { createEtcdJsonClient, type EtcdJsonClient, type EtcdServers } from '../adapters/clients/etcd-json.ts';
import { LoginStore } from '../adapters/clients/login-store.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { loginKeyOf } from '../adapters/store/login-key.ts';
import { fence, type Fenced } from '../domain/fence.ts';
import { unfencedEtcdMethods } from '../ports/etcd-cluster.ts';
import { unfencedShellMethods } from '../ports/node-shell.ts';
import type { Adapters } from './adapters.ts';
import type { DaemonSettings } from './settings.ts';

interface OwnHost {
  /** Unfenced, because a standby calls it. It writes only this host's address, and the active daemon alone changes the policy. */
  readonly announce: (announcer: Omit<Announcer, 'role'>) => { stop(): void };
}

/** `authority`, `tokens` and `userSecrets` write only through `store`, which fences its own writes. */
export interface FeaturePorts extends Pick<Adapters, 'store' | 'authority' | 'etcdAuthority' | 'secrets' | 'tokens' | 'userSecrets'> {
  readonly shell: Fenced<Adapters['shell']>;
  readonly etcd: Fenced<Adapters['etcd']>;
  /** Connects to Calico's datastore. */
  readonly openCalico: () => Fenced<EtcdJsonClient>;
  readonly ownHost: Fenced<OwnHost>;
}

export function featurePorts(
  { store, authority, etcdAuthority, secrets, tokens, userSecrets, shell, etcd }: Adapters,
  infraEtcd: EtcdServers,
): FeaturePorts {
  const ownHost: OwnHost = { announce: (announcer) => announceAddresses(infraEtcd, { ...announcer, role: 'daemon' }) };
  return {
    store,
    authority,
    etcdAuthority,
    secrets,
    tokens,
    userSecrets,
    shell: fence(shell, store, unfencedShellMethods),
    etcd: fence(etcd, store, unfencedEtcdMethods),
    openCalico: () => fence(createEtcdJsonClient(infraEtcd), store, ['get', 'getAll', 'list', 'watch']),
    ownHost: fence(ownHost, store, ['announce']),
  };
}

export function fencedLoginStore(settings: DaemonSettings, lease: Pick<Adapters['store'], 'holdsLease'>): LoginStore {
  const etcd = fence(createEtcdJsonClient(infraEtcdFrom(settings.infraEtcd, settings)), lease, ['get', 'getAll', 'list', 'watch']);
  return new LoginStore(etcd, settings.name, loginKeyOf(settings));
}
