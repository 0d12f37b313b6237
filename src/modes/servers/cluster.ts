/** A deployed cluster. Its hosts provide the status, the token and `verify` if no daemon responds. */
import { agentsOf, apiCluster, verifyTimeoutMs } from '../../operations/api-cluster.ts';
import { createReporter } from '../../operations/status/from-daemon.ts';
import type { Cluster } from '../../operations/target.ts';
import { askControlHost, statusIfActive, type Connection } from './access/cluster.ts';
import { jupyterUrl } from './access/jupyter-url.ts';
import { controlHosts } from './deployment.ts';

export function serversCluster(connection: Connection): Cluster {
  const { name, api, servers } = connection;
  const base = apiCluster(name, api);
  const report = createReporter(api);
  const readRequest: Cluster['changeRequest'] = async (options, output) => {
    if (options['config'] === undefined) return base.changeRequest(options, output);
    // Report an unreachable daemon before any usage error.
    await api.status();
    const { values } = await servers.refresh();
    return (await import('../../operations/change-request.ts')).serversRequest(options, values, output);
  };
  return {
    ...base,
    async status(verbose) {
      const status = await (await import('./access/status.ts')).readDeployedStatus(connection, verbose);
      return 'text' in status ? status : report(status);
    },
    verify: async () => (await import('./access/verify.ts')).verifyDeployed(connection, verifyTimeoutMs),
    changeRequest: readRequest,
    agents: () =>
      agentsOf(api, async () => {
        const { mesos, hosts } = await servers.deployment();
        return mesos.kind === 'external' ? [] : hosts.map((host) => host.name);
      }),
    async jupyterLogin() {
      if ((await statusIfActive(connection)) !== null) return base.jupyterLogin();
      const [token, deployment] = [await askControlHost(servers, 'token'), await servers.deployment()];
      return { token: deployment.values['logins'] === 'true' ? null : token, url: jupyterUrl(deployment) };
    },
    async apiAddresses() {
      const deployment = await servers.deployment();
      return controlHosts(deployment).map(({ address }) => `${address}:${deployment.ports.api}`);
    },
    restartAdvice: (option) => `set ${option.slice(2)} in the cluster's file and deploy again`,
  };
}
