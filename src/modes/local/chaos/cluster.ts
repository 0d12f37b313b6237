/** The `ChaosCluster` through which `verify` and `chaos` observe and disturb a local cluster. */
import { createCalicoDatastore } from '../../../adapters/calico/datastore.ts';
import { createDockerEngine } from '../../../adapters/docker/engine.ts';
import { createEtcdCluster } from '../../../adapters/etcd/cluster.ts';
import { createEtcdRegisters } from '../../../adapters/etcd/registers.ts';
import { readMesosAccess } from '../../../adapters/mesos/access.ts';
import { createMesosContainers } from '../../../adapters/mesos-containerizer/engine.ts';
import { activeAgents, frameworkTasks } from '../../../adapters/mesos/operator.ts';
import { connect } from '../../../adapters/ssh/connection.ts';
import { acrossReload } from '../../../adapters/ssh/reload.ts';
import { injectNetworkFault } from './network-fault.ts';
import { servicesFolder } from '../description.ts';
import { Canary } from '../../../operations/verify/listeners.ts';
import { readAgentLogin } from '../control-plane/agent-login.ts';
import { controlListeners, openAgents } from './listeners.ts';
import { partStates } from '../access/part-states.ts';
import { serviceNames, servicePid } from '../host/services.ts';
import { keyPath, readClusterFiles, socketPath } from '../access/cluster-files.ts';
import { Frozen } from './frozen.ts';
import { GatewayClient } from '../../../adapters/gateway-client.ts';
import { openReadOnlyStore, readAuthority, readEtcdAuthority, readToken } from '../access/store.ts';
import type { ChaosCluster } from '../../../operations/verify/chaos/cluster.ts';
import { rootCommandTimeoutMs } from '../../../operations/verify/cluster-view.ts';
import { sendCommand, readStatus } from '../access/api.ts';
import { gatewayTokenOf } from '../../../adapters/store/login-key.ts';

/** A short timeout, because a frozen daemon never responds. */
const daemonTimeoutMs = 300;

export async function openChaosCluster(name: string): Promise<ChaosCluster> {
  const { cluster, settings } = readClusterFiles(name);
  const services = servicesFolder(cluster);
  const frozen = new Frozen();
  const canary = new Canary(cluster.hostAddress);
  const access = readMesosAccess({
    mesos: settings['mesos'] ?? cluster.mesosMaster,
    mesosPrincipal: settings['mesos-principal'],
    mesosSecretFile: settings['mesos-secret-file'],
    mesosCa: settings['mesos-ca'],
  });
  const calico = createCalicoDatastore(cluster.infraEtcd);
  const store = openReadOnlyStore(cluster);
  const authority = await readEtcdAuthority(name, store);
  const etcd = createEtcdCluster(authority);
  const registers = createEtcdRegisters(authority);
  const engine =
    settings['containerizer'] === 'mesos'
      ? createMesosContainers(
          cluster.agents.map(({ address }) => `${address}:5051`),
          { ...access, localLogin: readAgentLogin(cluster.runDir) },
        )
      : createDockerEngine(cluster.dockerHost);
  const outside = new GatewayClient(settings['listen'] ?? '', settings['tls-cert'], { baseUrl: settings['base-url'] ?? '/' });
  return {
    name,
    size: Number(settings['nodes']),
    pool: cluster.pool,
    outside,
    token: await gatewayTokenOf(
      { name, keyFile: keyPath(name), logins: settings['logins'] === 'true' },
      cluster.infraEtcd,
      await readToken(cluster, keyPath(name)),
    ),
    engine,
    etcd,
    registers,
    parts: {
      list: () => serviceNames(services).map((role) => ({ role, pid: servicePid(services, role) })),
      states: (kind) => partStates(cluster, kind),
      signal: (pid, signal) => frozen.signal(pid, signal),
      ...(settings['on-quorum-loss'] !== 'ask' && {
        confirmRecovery: () => sendCommand(socketPath(name), { type: 'etcd.recover', taskId: null }),
      }),
      daemon: () => readStatus(socketPath(name), daemonTimeoutMs),
    },
    tasks: () => frameworkTasks(access, name),
    agents: () => activeAgents(access),
    endpoints: () => calico.endpoints(),
    allocations: () => calico.allocations(cluster.network),
    listeners: async () => [...(await controlListeners(cluster)), ...(await openAgents(cluster, access)), await canary.open()],
    async asRoot(address, command) {
      const { daemonKeys } = await readAuthority(name, store);
      const privateKeys = daemonKeys.map(({ privateKey }) => privateKey);
      const connection = await acrossReload(() => connect({ host: address, port: 22, username: 'root', privateKeys, fingerprint: null }));
      return connection.run(command, { signal: AbortSignal.timeout(rootCommandTimeoutMs) }).finally(() => connection.close());
    },
    cutOff: (cut) => injectNetworkFault(cluster, cut),
    readRoute: () => store.readRoute(),
    async close() {
      frozen.thaw();
      canary.close();
      registers.close();
      engine.close();
      await Promise.all([etcd.close(), store.close(), outside.close()]);
    },
  };
}

export async function withChaosCluster<T>(name: string, work: (cluster: ChaosCluster) => Promise<T>): Promise<T> {
  const cluster = await openChaosCluster(name);
  try {
    return await work(cluster);
  } finally {
    await cluster.close();
  }
}
