/** A started local cluster. Its store provides tokens and logins if the daemon is down. */
import { hasCode } from '../../api/errors.ts';
import { getTokens, signSshKey } from '../../api/routes/access.ts';
import { labUrlOfConfig } from '../../daemon/lab-url.ts';
import type { NamedContainer } from '../../domain/containers/find-container.ts';
import { apiCluster } from '../../operations/api-cluster.ts';
import type { Cluster } from '../../operations/target.ts';
import { localApi } from './access/api.ts';
import { recordSize, readClusterFiles } from './access/cluster-files.ts';
import type * as StoredAccess from './access/store.ts';

/** A frozen daemon must not delay the fallback for long. */
const deadline = { timeoutMs: 3_000 };

export function localCluster(name: string): Cluster {
  const api = localApi(name);
  const base = apiCluster(name, api);
  const tokens: Cluster['tokens'] = () => orFromStore(api.call(getTokens, undefined, deadline), (store) => store.storedTokens(name));
  return {
    ...base,
    hasContainerRoute: true,
    status: async () => (await import('./access/status.ts')).localStatus(name),
    verify: async () => (await import('./access/verify.ts')).verifyLocal(name),
    changeRequest: async (options, output) => (await import('./access/change-request.ts')).localRequest(base, options, output),
    async agents() {
      const { mesos, agents } = readClusterFiles(name).cluster;
      return mesos === 'external' ? null : agents.map((agent) => agent.name);
    },
    containers: () =>
      orFromStore<readonly NamedContainer[]>(
        api.status(deadline).then(({ containers }) => containers),
        (store) => store.storedContainers(name),
      ),
    tokens,
    async jupyterLogin() {
      const { jupyter } = await tokens();
      const { settings } = readClusterFiles(name);
      return { token: settings['logins'] === 'true' ? null : jupyter, url: labUrlOfConfig(settings) };
    },
    signSshKey: (publicKey, user) =>
      orFromStore(api.call(signSshKey, { publicKey, user }, deadline), (store) => store.grantLoginFromStore(name, publicKey, user)),
    saveSize: (size) => recordSize(name, size),
    restartAdvice: (option) => `run \`./regent apply ${option}\``,
  };
}

function orFromStore<T>(fromApi: Promise<T>, fromStore: (store: typeof StoredAccess) => Promise<T>): Promise<T> {
  return fromApi.catch(async (error: unknown) => {
    if (!hasCode(error, 'REGENT_NO_DAEMON')) throw error;
    return fromStore(await import('./access/store.ts'));
  });
}
