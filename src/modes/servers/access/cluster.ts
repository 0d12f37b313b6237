import { hasCode } from '../../../api/errors.ts';
import { controlHosts } from '../deployment.ts';
import { askHost, type Reply } from '../protocol.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import { clientFor, fromWorkstation, throughHosts } from './daemon-access.ts';
import { jupyterUrl } from './jupyter-url.ts';
import type { DeployedSelection } from './selection.ts';
import { serversFromHost, serversOverSsh, type Servers } from './servers.ts';
import type { ApiClient } from '../../../api/client.ts';

/** How long to wait for an active daemon. It covers a normal failover. */
const daemonTimeoutMs = 6_000;
const hostTimeoutMs = 180_000;

export interface Connection {
  readonly name: string;
  readonly api: ApiClient;
  readonly servers: Servers;
}

/** Creates the clients for a deployed cluster. It contacts no daemon yet, because several commands also work without one. */
export async function deployedCluster({ name, ssh }: DeployedSelection, prefersSocket: boolean): Promise<Connection> {
  const servers = ssh === null ? await serversFromHost(name) : serversOverSsh(name, ssh);
  if (prefersSocket) await servers.refresh();
  const connect = ssh === null || prefersSocket ? throughHosts(servers) : fromWorkstation(name, servers, ssh);
  return { name, api: clientFor(name, connect), servers };
}

/** Reads the active daemon's status; `null` if no daemon responds soon. */
export async function statusIfActive({ api, servers }: Connection): Promise<ClusterStatus | null> {
  const known = await servers.deployment();
  const status = await api.status({ timeoutMs: daemonTimeoutMs }).catch((error: unknown) => {
    if (hasCode(error, 'REGENT_NO_DAEMON')) return null;
    throw error;
  });
  // Another workstation may have deployed a new address.
  if (status !== null && status.url !== jupyterUrl(known)) await servers.refresh().catch(() => undefined);
  return status;
}

/** Runs an operation without the daemon, on the first control host that can read the infra etcd. */
export async function askControlHost<K extends 'verify' | 'agents' | 'token'>(
  { deployment, open }: Servers,
  operation: K,
): Promise<Reply<K>> {
  const found = new AbortController();
  const signal = AbortSignal.timeout(hostTimeoutMs);
  const candidates = controlHosts(await deployment()).map(async (host) => ({
    host,
    token: await askHost(open(host), 'token', AbortSignal.any([signal, found.signal])),
  }));
  const { host, token } = await Promise.any(candidates).catch(({ errors }: AggregateError) => {
    throw errors.find((error) => hasCode(error, 'REGENT_STORE_UNREACHABLE')) ?? errors[0];
  });
  found.abort();
  return operation === 'token' ? token : askHost(open(host), operation, signal);
}
