/** Opens the daemon's connections to the infra etcd, Mesos and the containers, and loads its secrets. */
import { openEtcdAuthority, type EtcdAuthority } from '../adapters/etcd/authority.ts';
import { createEtcdCluster } from '../adapters/etcd/cluster.ts';
import { readMesosAccess } from '../adapters/mesos/access.ts';
import { createMesosScheduler } from '../adapters/mesos/scheduler.ts';
import { screenOffers } from '../adapters/mesos/screen-offers.ts';
import { openAuthority, type Authority } from '../adapters/ssh/authority.ts';
import { createNodeShell } from '../adapters/ssh/node-shell.ts';
import { createClusterStore } from '../adapters/store/cluster-store.ts';
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { snapshotKey } from '../adapters/store/key-file.ts';
import { identityKeyOf } from '../adapters/store/login-key.ts';
import type { ClusterContext } from '../machines/cluster/context.ts';
import { findObstacles } from '../host/open-agents.ts';
import { frameworkOf } from './framework.ts';
import { egressInEffect, type DaemonSettings } from './settings.ts';
import { openTokens, type Secrets, type Tokens } from './tokens.ts';
import { createUserSecrets, type UserSecrets } from './user-secrets.ts';

export interface Adapters {
  readonly store: ReturnType<typeof createClusterStore>;
  readonly shell: ReturnType<typeof createNodeShell>;
  readonly etcd: ReturnType<typeof createEtcdCluster>;
  readonly scheduler: ReturnType<typeof createMesosScheduler>;
  /** The SSH certificate authorities. */
  readonly authority: Authority;
  readonly etcdAuthority: EtcdAuthority;
  /** The current login secrets, updated in place by each rotation. */
  readonly secrets: Secrets;
  readonly tokens: Tokens;
  readonly userSecrets: UserSecrets;
}

export async function openAdapters(settings: DaemonSettings, context: () => Pick<ClusterContext, 'names' | 'commands'>): Promise<Adapters> {
  const { name: clusterName, keyFile } = settings;
  const store = createClusterStore({
    endpoints: infraEtcdFrom(settings.infraEtcd, settings),
    clusterName,
    keyFile,
    hasLogins: settings.logins === true,
  });
  const [authority, etcdAuthority, tokens] = await Promise.all([
    openAuthority(clusterName, store),
    openEtcdAuthority(clusterName, store),
    openTokens(store, settings.allowControl),
  ]);
  const secrets = tokens.current;
  const userSecrets = createUserSecrets(store, tokens);
  const shell = createNodeShell({
    clusterName,
    names: () => context().names,
    egress: () => egressInEffect(settings, context().commands),
    isRouted: settings.egressMode === 'routed',
    hasSiteProxy: settings.egressProxy !== undefined,
    authority,
    etcdAuthority,
    get jupyterToken() {
      return secrets.jupyterToken;
    },
    cookieSecret: secrets.cookieSecret,
    identityKey: settings.logins === true ? identityKeyOf(settings) : undefined,
    isActive: () => store.holdsLease(),
    snapshotKey: snapshotKey(keyFile),
    allowedOrigins: settings.allowOrigin ?? [],
    baseUrl: settings.baseUrl,
    standby: settings.standby,
    checkpoints: settings.checkpoints,
    hasNotebookDir: settings.notebookDir !== undefined,
    keepOutputs: settings.keepOutputs,
    versionsSizeMib: settings.versionsSize,
    timezone: settings.timezone,
    userSecrets: userSecrets.current,
  });
  return {
    store,
    shell,
    etcd: createEtcdCluster(etcdAuthority),
    scheduler: openScheduler(settings),
    authority,
    etcdAuthority,
    secrets,
    tokens,
    userSecrets,
  };
}

/** Only the Mesos containerizer needs the agents' port open to the containers. */
export function openScheduler(settings: DaemonSettings): Adapters['scheduler'] {
  const scheduler = createMesosScheduler({ ...readMesosAccess(settings), framework: frameworkOf(settings) });
  return settings.containerizer === 'mesos' ? screenOffers(scheduler, () => findObstacles(settings)) : scheduler;
}
