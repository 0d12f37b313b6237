/** A cluster that is known only through its daemon's API. The local and servers targets override what they can do better. */
import type { ApiClient } from '../api/client.ts';
import { getTokens, signSshKey } from '../api/routes/access.ts';
import { listAgents, verifyCluster } from '../api/routes/diagnostics.ts';
import { UsageError } from '../domain/errors.ts';
import { createReporter } from './status/from-daemon.ts';
import type { Cluster } from './target.ts';

export const verifyTimeoutMs = 180_000;

export function apiCluster(name: string, api: ApiClient): Cluster {
  const report = createReporter(api);
  const tokens: Cluster['tokens'] = () => api.call(getTokens, undefined);
  return {
    name,
    api,
    hasContainerRoute: false,
    status: async () => report(await api.status()),
    verify: () => api.call(verifyCluster, undefined, { timeoutMs: verifyTimeoutMs }),
    async changeRequest(options, output) {
      const { isLocal, host } = await api.status();
      if (isLocal === true)
        throw new UsageError('the images and saved settings of a local cluster are on its host', { next: 'Run apply there, with --name.' });
      const { externalRequest, serversRequest } = await import('./change-request.ts');
      return host === undefined ? externalRequest(options) : serversRequest(options, undefined, output);
    },
    snapshot: async (countdown) => (await import('./etcd-operations.ts')).takeSnapshot(api, countdown),
    agents: () => agentsOf(api, async () => []),
    containers: async () => (await api.status()).containers,
    tokens,
    async jupyterLogin() {
      const [{ jupyter }, { url, hasLogins }] = [await tokens(), await api.status()];
      return { token: hasLogins === true ? null : jupyter, url };
    },
    signSshKey: (publicKey, user) => api.call(signSshKey, { publicKey, user }),
    apiAddresses: async () => undefined,
    saveSize: () => {},
    restartAdvice: (option) => `restart the daemon with ${option}`,
  };
}

/** @param readHosts agents that are known without Mesos, so that one that is down can be drained too */
export async function agentsOf(api: ApiClient, readHosts: () => Promise<readonly string[]>): Promise<readonly string[] | null> {
  const [active, { containers, drained = [] }] = await Promise.all([api.call(listAgents, undefined).catch(() => null), api.status()]);
  const hosts = await readHosts();
  return active === null && hosts.length === 0
    ? null
    : [...new Set([...(active?.agents ?? []), ...hosts, ...drained, ...containers.flatMap(({ agent }) => agent ?? [])])].toSorted();
}
