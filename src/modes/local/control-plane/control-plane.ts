/** The local cluster's infra etcd, Calico and Mesos. */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createCalicoDatastore, type CalicoService } from '../../../adapters/calico/datastore.ts';
import { cniConfig, felixHealthPort, felixProgram, isEmbeddedCalico, type CalicoNode } from '../../../host/calico.ts';
import { infraEtcdProgram, infraPeerUrl } from '../../../host/infra-etcd.ts';
import { mesosAgentPort, mesosAgentProgram, mesosMasterProgram } from '../../../host/mesos.ts';
import { lowMemoryFlags, regentProgram, type Program } from '../../../host/program.ts';
import { writeIfDifferent } from '../../../util/files.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import { prioritizeEtcd } from '../host/cpu-priority.ts';
import { repairInfraEtcd } from './infra-etcd-snapshot.ts';
import { enableInfraEtcdAuth, createLogins } from './infra-etcd-users.ts';
import { certifiedInfraEtcdOf, infraEtcdOf, infraTlsFiles, createInfraCertificates } from './infra-etcd.ts';
import { createMesosCredentials } from './mesos-credentials.ts';
import { awaitReady, retryUnanswered } from '../host/service-logs.ts';
import { addService, startService } from '../host/services.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { masterSessionMs, zooKeeperServices } from './zookeeper.ts';

/**
 * Whether the cluster uses the embedded Mesos. The embedded agent runs its executors in its own processes. Apache Mesos runs them in the
 * containers' network.
 */
const isMesosEmbedded = ({ mesos }: LocalCluster): boolean => mesos === 'embedded';

/** The endpoints outside the pool that containers may reach. An external Mesos needs its executors to reach their agent. */
export const allowedServices = (cluster: LocalCluster): readonly CalicoService[] =>
  isMesosEmbedded(cluster) ? [] : cluster.agents.map(({ address }) => ({ address, port: mesosAgentPort }));

const endpointToHost = (cluster: LocalCluster): CalicoNode['endpointToHost'] => (isMesosEmbedded(cluster) ? 'Drop' : 'Accept');

/** Writes the services and their configuration. Running services are not restarted. */
export function addControlPlaneServices(cluster: LocalCluster, services: string, settings: LocalSettings): void {
  const add = (name: string, program: Program): void => addService(services, cluster.logDir, { name, ...program });
  createInfraCertificates(cluster);
  createLogins(cluster.stateDir);
  // This etcd serves a few requests per second. One scheduler thread and 5 ms of timer slack halve the Go runtime's wake-ups.
  const before = ['export GOMAXPROCS=1', 'echo 5000000 > /proc/self/timerslack_ns'];
  addService(services, cluster.logDir, { name: 'infra-etcd', before, ...localInfraEtcd(cluster, settings) });
  add('upkeep', regentProgram(settings, 'upkeep.ts', [cluster.name, etcdctlOf(settings)], lowMemoryFlags));
  for (const service of zooKeeperServices(cluster)) addService(services, cluster.logDir, service);
  for (const agent of cluster.agents) {
    const node = calicoNode(cluster, agent);
    writeIfDifferent(join(agent.cniConfigDir, `${cluster.network}.conf`), cniConfig(node, '0.3.1'));
    writeIfDifferent(join(agentFolders(cluster, agent).mesosCniConfigDir, `${cluster.network}.conf`), cniConfig(node, '0.2.0'));
    add(`felix-${agent.name}`, onAgent(cluster, agent, felixProgram(settings, node)));
  }
  if (isMesosEmbedded(cluster)) addMesos(cluster, settings, add);
}

export function localInfraEtcd(cluster: LocalCluster, { etcdProgram }: LocalSettings): Program {
  return infraEtcdProgram({
    executable: etcdProgram,
    address: cluster.hostAddress,
    dataDir: join(cluster.stateDir, 'infra-etcd'),
    tls: infraTlsFiles(cluster.runDir),
  });
}

function calicoNode(cluster: LocalCluster, agent: LocalAgent): CalicoNode {
  return {
    name: agent.name,
    address: agent.address,
    binDir: cluster.calicoBinDir,
    runDir: agentFolders(cluster, agent).calicoRun,
    network: cluster.network,
    pool: cluster.pool,
    // Calico uses gRPC, and the embedded stand-in uses etcd's JSON gateway.
    etcd: isEmbeddedCalico(cluster.calicoBinDir) ? infraEtcdOf(cluster, 'calico') : certifiedInfraEtcdOf(cluster, 'calico'),
    endpointToHost: endpointToHost(cluster),
  };
}

function addMesos(cluster: LocalCluster, settings: LocalSettings, add: (name: string, program: Program) => void): void {
  const credentials = createMesosCredentials(cluster.runDir);
  for (const [k, url] of cluster.masters.entries()) {
    const master = mesosMasterProgram(settings, {
      address: cluster.hostAddress,
      port: Number(new URL(url).port),
      workDir: join(cluster.stateDir, 'mesos-master', ...(k === 0 ? [] : [String(k + 1)])),
      credentialsFile: credentials.all,
      ...(cluster.zookeeper.length > 0 && { zookeeper: { url: cluster.mesosMaster, sessionMs: masterSessionMs } }),
    });
    add(masterName(k), master);
  }
  for (const agent of cluster.agents) {
    const program = mesosAgentProgram(settings, {
      ...agent,
      master: cluster.mesosMaster,
      zookeeperSessionMs: masterSessionMs,
      credentialFile: credentials.agent,
      dockerHost: cluster.dockerHost,
      cniPluginsDir: cluster.calicoBinDir,
      endpointStatusDir: agentFolders(cluster, agent).endpointStatus,
      cpus: settings.agentCpus,
      memMib: settings.agentMemMib,
    });
    add(`mesos-agent-${agent.name}`, onAgent(cluster, agent, program));
  }
}

/** Runs a program in the agent's network and mount namespaces. */
function onAgent(cluster: LocalCluster, agent: LocalAgent, program: Program): Program {
  return { ...program, command: [agentFolders(cluster, agent).enterCalico, ...program.command] };
}

export const masterName = (k: number): string => (k === 0 ? 'mesos-master' : `mesos-master-${k + 1}`);

/** The names of the ZooKeeper and Mesos master services. */
const masterServices = (cluster: LocalCluster): readonly string[] => [
  ...cluster.zookeeper.map((_, k) => `zookeeper-${k + 1}`),
  ...cluster.masters.map((_, k) => masterName(k)),
];

/** Starts the infra etcd and the embedded Mesos. Calico starts later, because its datastore must be initialized first. */
export async function startControlPlane(cluster: LocalCluster, services: string): Promise<void> {
  const mesos =
    cluster.mesos === 'embedded' ? [...masterServices(cluster), ...cluster.agents.map(({ name }) => `mesos-agent-${name}`)] : [];
  await Promise.all(['infra-etcd', ...mesos].map((name) => startService(services, name)));
}

export async function startCalico(cluster: LocalCluster, services: string, settings: LocalSettings): Promise<void> {
  await awaitReady(cluster, 'infra-etcd', () => createCalicoDatastore(cluster.infraEtcd, 2_000).answers(), 30_000);
  // The upkeep service, which does this from then on, is not running yet.
  prioritizeEtcd(cluster.name);
  await retryUnanswered(cluster, () => enableInfraEtcdAuth(cluster, etcdctlOf(settings), certifiedInfraEtcdOf(cluster, 'root')));
  await retryUnanswered(cluster, () => initializeCalicoDatastore(cluster));
  await Promise.all(['upkeep', ...cluster.agents.map(({ name }) => `felix-${name}`)].map((name) => startService(services, name)));
}

export async function awaitControlPlane(cluster: LocalCluster): Promise<void> {
  await Promise.all(
    cluster.agents.map(({ name, address }) =>
      awaitReady(cluster, `felix-${name}`, () => respondsOk(`http://${address}:${felixHealthPort}/readiness`), 20_000, 25),
    ),
  );
  if (cluster.mesos === 'external') return;
  await Promise.all([
    ...cluster.masters.map((master, k) => awaitReady(cluster, masterName(k), () => respondsOk(`${master}/health`), 20_000, 25)),
    ...cluster.agents.map(({ name, address }) =>
      awaitReady(cluster, `mesos-agent-${name}`, () => respondsOk(`http://${address}:${mesosAgentPort}/health`), 20_000, 25),
    ),
  ]);
}

async function initializeCalicoDatastore(cluster: LocalCluster): Promise<void> {
  // Clear Calico's data once per cluster start: no container survives `down`, so its endpoints and addresses are stale. The daemon's keys
  // are kept.
  const marker = join(cluster.runDir, 'calico-filled');
  if (!existsSync(marker)) await createCalicoDatastore(cluster.infraEtcd).clear();
  await completeCalico(cluster);
  writeFileSync(marker, '');
}

/** Creates the cluster's missing Calico resources: pool, nodes and policies. Existing ones are unchanged. */
export async function completeCalico(cluster: LocalCluster): Promise<void> {
  const calico = createCalicoDatastore(cluster.infraEtcd);
  const bits = Number(cluster.subnet.split('/')[1]);
  await calico.initialize({
    // With NAT, a container's traffic would carry its agent's address, which the packet rules admit.
    natOutgoing: false,
    endpointToHost: endpointToHost(cluster),
    poolName: cluster.network,
    pool: cluster.pool,
    nodes: cluster.agents.map(({ name, address }) => ({ name, address, bits })),
  });
  // The daemon and the gateway are not Calico endpoints, so the network's profile alone would drop their traffic.
  await calico.allowSource(`${cluster.name}-machine`, cluster.hostAddress);
  // Notebook code may reach only the containers' network, and the agents of an external Mesos.
  await calico.restrictEgress(`${cluster.name}-enclosure`, [cluster.pool], allowedServices(cluster));
  await calico.allowEachOther(cluster.network);
}

async function respondsOk(url: string): Promise<boolean> {
  const response = await fetch(url, { signal: AbortSignal.timeout(2_000) }).catch(() => null);
  return response?.ok === true;
}

/** The path of etcdctl, which is installed in the same folder as etcd. */
const etcdctlOf = ({ etcdProgram }: LocalSettings): string => join(dirname(etcdProgram), 'etcdctl');

/** Repairs the infra etcd after a power loss. @returns a warning about lost data, or `null` if none was lost */
export const repairStore = (cluster: LocalCluster, settings: LocalSettings): Promise<string | null> =>
  repairInfraEtcd(cluster.stateDir, infraPeerUrl(cluster.hostAddress), etcdctlOf(settings));
