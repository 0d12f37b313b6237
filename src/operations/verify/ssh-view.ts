/** Finds the containers through Mesos and enters them over SSH, which works with either containerizer. */
import { shellQuote } from '../../util/shell.ts';
import { readEndpoints } from '../../adapters/calico/inventory.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { frameworkTasks } from '../../adapters/mesos/operator.ts';
import { isTrialTask } from '../../domain/mesos/trial.ts';
import { ConnectionPool } from '../../adapters/ssh/pool.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import type { ExecResult } from '../../ports/container-engine.ts';
import { controlPlaneOf, forbiddenServices, type ControlPlaneSettings } from '../../host/control-plane.ts';
import { GatewayClient } from '../../adapters/gateway-client.ts';
import { rootCommandTimeoutMs, type ClusterView } from './cluster-view.ts';
import type { Authority } from '../../adapters/ssh/authority.ts';

interface Access extends Pick<ClusterView, 'size' | 'token' | 'etcd'> {
  readonly authority: Authority;
  /** Their tasks are ignored, because Mesos lists them as running for a while. */
  readonly lostAgents?: readonly string[];
}

export async function openSshView(
  settings: ControlPlaneSettings,
  { authority, lostAgents = [], ...known }: Access,
): Promise<Omit<ClusterView, 'pool'> & AsyncDisposable> {
  const tasks = (await frameworkTasks(readMesosAccess(settings), settings.name)).filter(({ hostname }) => !lostAgents.includes(hostname));
  const outside = new GatewayClient(settings.listen, settings.tlsCert, { baseUrl: settings.baseUrl });
  const connections = new ConnectionPool(authority);
  const addresses = new Map(
    tasks.flatMap(({ containerId, address }) => (containerId === null || address === null ? [] : [[containerId, address]])),
  );
  const isOwn = (address: string): boolean => tasks.some((task) => task.address === address);
  const asRoot = async (address: string, command: string, timeoutMs = rootCommandTimeoutMs): Promise<ExecResult> => {
    if (!isOwn(address)) throw new Error(`no task has the address ${address}`);
    const signal = AbortSignal.timeout(timeoutMs);
    return (await connections.connection({ taskId: address, address }, signal)).run(command, { signal });
  };
  const responding = await Promise.all(
    [...addresses].map(([id, address]) =>
      asRoot(address, 'true').then(
        () => [{ id, names: [], state: 'running' }],
        () => [],
      ),
    ),
  );
  const asUser = ['chpst', '-u', 'regent:regent', 'env', '--chdir=/', 'HOME=/home/regent', 'USER=regent'];
  return {
    ...known,
    name: settings.name,
    outside,
    engine: {
      list: () => Promise.resolve(responding.flat()),
      exec: (id, command, options) =>
        asRoot(addresses.get(id) ?? id, [...asUser, ...command].map(shellQuote).join(' '), options?.timeoutMs),
    },
    asRoot,
    tasks: () => Promise.resolve(tasks),
    // The network is shared with other workloads, whose addresses are not leaks. Nor are those of `doctor --trial`.
    endpoints: async () =>
      (await readEndpoints(infraEtcdFrom(settings.infraEtcd, settings))).filter(
        (endpoint) => (endpoint.cluster === settings.name && !isTrialTask(endpoint.taskId)) || endpoint.addresses.some(isOwn),
      ),
    // Inside a container, a loopback address is the container itself.
    listeners: async () => (await forbiddenServices(await controlPlaneOf(settings))).filter(({ address }) => !address.startsWith('127.')),
    async [Symbol.asyncDispose]() {
      connections.close();
      await outside.close();
    },
  };
}
