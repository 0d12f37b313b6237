/** The local cluster's infra etcd, Calico and Mesos. */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createCalicoDatastore, type CalicoService } from '../../adapters/calico/datastore.ts';
import { cniConfig, felixHealthPort, felixProgram, isEmbeddedCalico, type CalicoNode } from '../../provision/calico.ts';
import { infraEtcdProgram, infraPeerUrl } from '../../provision/infra-etcd.ts';
import { mesosAgentPort, mesosAgentProgram, mesosMasterProgram } from '../../provision/mesos.ts';
import { lowMemoryFlags, regentProgram, type Program } from '../../provision/program.ts';
import { writeIfDifferent } from '../../util/files.ts';
import { agentFolders } from './agent-mounts.ts';
import type { RigAgent, RigDescription } from './description.ts';
import { mendInfraEtcd } from './infra-etcd-copy.ts';
import { guardInfraEtcd, makeLogins } from './infra-etcd-users.ts';
import { certifiedInfraEtcdOf, infraEtcdOf, infraTlsFiles, makeInfraCertificates } from './infra-etcd.ts';
import { makeMesosCredentials } from './mesos-credentials.ts';
import { awaitReady } from './service-logs.ts';
import { addService, startService } from './services.ts';
import type { RigSettings } from './settings.ts';
import { masterSessionMs, zooKeeperServices } from './zookeeper.ts';

/** The embedded agent runs its executors in its own processes. Apache Mesos runs them in the containers' network. */
const isMesosEmbedded = ({ mesos }: RigDescription): boolean => mesos === 'embedded';

/** The endpoints outside the pool that containers may reach. An external Mesos needs its executors to reach their agent. */
export const openToContainers = (rig: RigDescription): readonly CalicoService[] =>
  isMesosEmbedded(rig) ? [] : rig.agents.map(({ address }) => ({ address, port: mesosAgentPort }));

const endpointToHost = (rig: RigDescription): CalicoNode['endpointToHost'] => (isMesosEmbedded(rig) ? 'Drop' : 'Accept');

/** Writes the services and their configuration. Running services are not restarted. */
export function addControlPlaneServices(rig: RigDescription, services: string, settings: RigSettings): void {
  const add = (name: string, program: Program): void => addService(services, rig.logDir, { name, ...program });
  makeInfraCertificates(rig);
  makeLogins(rig.stateDir);
  // This etcd serves a few requests per second. One scheduler thread and 5 ms of timer slack halve the Go runtime's wake-ups.
  const before = ['export GOMAXPROCS=1', 'echo 5000000 > /proc/self/timerslack_ns'];
  addService(services, rig.logDir, { name: 'infra-etcd', before, ...localInfraEtcd(rig, settings) });
  add('upkeep', regentProgram(settings, 'src/local/upkeep.ts', [rig.name, etcdctlOf(settings)], lowMemoryFlags));
  for (const service of zooKeeperServices(rig)) addService(services, rig.logDir, service);
  for (const agent of rig.agents) {
    const node = calicoNode(rig, agent);
    writeIfDifferent(join(agent.cniConfigDir, `${rig.network}.conf`), cniConfig(node, '0.3.1'));
    writeIfDifferent(join(agentFolders(rig, agent).mesosCniConfigDir, `${rig.network}.conf`), cniConfig(node, '0.2.0'));
    add(`felix-${agent.name}`, onAgent(rig, agent, felixProgram(settings, node)));
  }
  if (isMesosEmbedded(rig)) addMesos(rig, settings, add);
}

export function localInfraEtcd(rig: RigDescription, { etcdProgram }: RigSettings): Program {
  return infraEtcdProgram({
    executable: etcdProgram,
    address: rig.hostAddress,
    dataDir: join(rig.stateDir, 'infra-etcd'),
    tls: infraTlsFiles(rig.runDir),
    // A busy disk must not stall the cluster. infra-etcd-copy.ts handles the risk of corruption.
    fsync: false,
  });
}

function calicoNode(rig: RigDescription, agent: RigAgent): CalicoNode {
  return {
    name: agent.name,
    address: agent.address,
    binDir: rig.calicoBinDir,
    runDir: agentFolders(rig, agent).calicoRun,
    network: rig.network,
    pool: rig.pool,
    // Calico uses gRPC, and the embedded stand-in uses etcd's JSON gateway.
    etcd: isEmbeddedCalico(rig.calicoBinDir) ? infraEtcdOf(rig, 'calico') : certifiedInfraEtcdOf(rig, 'calico'),
    endpointToHost: endpointToHost(rig),
  };
}

function addMesos(rig: RigDescription, settings: RigSettings, add: (name: string, program: Program) => void): void {
  const credentials = makeMesosCredentials(rig.runDir);
  for (const [k, url] of rig.masters.entries()) {
    const master = mesosMasterProgram(settings, {
      address: rig.hostAddress,
      port: Number(new URL(url).port),
      workDir: join(rig.stateDir, 'mesos-master', ...(k === 0 ? [] : [String(k + 1)])),
      credentialsFile: credentials.all,
      ...(rig.zookeeper.length > 0 && { zookeeper: { url: rig.mesosMaster, sessionMs: masterSessionMs } }),
    });
    add(masterName(k), master);
  }
  for (const agent of rig.agents) {
    const program = mesosAgentProgram(settings, {
      ...agent,
      master: rig.mesosMaster,
      zookeeperSessionMs: masterSessionMs,
      credentialFile: credentials.agent,
      dockerHost: rig.dockerHost,
      cniPluginsDir: rig.calicoBinDir,
      endpointStatusDir: agentFolders(rig, agent).endpointStatus,
      cpus: settings.agentCpus,
      memMib: settings.agentMemMib,
    });
    add(`mesos-agent-${agent.name}`, onAgent(rig, agent, program));
  }
}

/** Runs a program in the agent's network and mount namespaces. */
function onAgent(rig: RigDescription, agent: RigAgent, program: Program): Program {
  return { ...program, command: [agentFolders(rig, agent).enterCalico, ...program.command] };
}

export const masterName = (k: number): string => (k === 0 ? 'mesos-master' : `mesos-master-${k + 1}`);

/** The names of the ZooKeeper and Mesos master services. */
const masterServices = (rig: RigDescription): readonly string[] => [
  ...rig.zookeeper.map((_, k) => `zookeeper-${k + 1}`),
  ...rig.masters.map((_, k) => masterName(k)),
];

/** Starts the infra etcd and the embedded Mesos. Calico starts later, because its datastore must be initialized first. */
export async function startControlPlane(rig: RigDescription, services: string): Promise<void> {
  const mesos = rig.mesos === 'embedded' ? [...masterServices(rig), ...rig.agents.map(({ name }) => `mesos-agent-${name}`)] : [];
  await Promise.all(['infra-etcd', ...mesos].map((name) => startService(services, name)));
}

export async function startCalico(rig: RigDescription, services: string, settings: RigSettings): Promise<void> {
  await awaitReady(rig, 'infra-etcd', () => createCalicoDatastore(rig.infraEtcd, 2_000).answers(), 30_000);
  await guardInfraEtcd(rig, etcdctlOf(settings), certifiedInfraEtcdOf(rig, 'root'));
  await initializeCalicoDatastore(rig);
  await Promise.all(['upkeep', ...rig.agents.map(({ name }) => `felix-${name}`)].map((name) => startService(services, name)));
}

export async function awaitControlPlane(rig: RigDescription): Promise<void> {
  await Promise.all(
    rig.agents.map(({ name, address }) =>
      awaitReady(rig, `felix-${name}`, () => respondsOk(`http://${address}:${felixHealthPort}/readiness`), 20_000, 25),
    ),
  );
  if (rig.mesos === 'external') return;
  await Promise.all([
    ...rig.masters.map((master, k) => awaitReady(rig, masterName(k), () => respondsOk(`${master}/health`), 20_000, 25)),
    ...rig.agents.map(({ name, address }) =>
      awaitReady(rig, `mesos-agent-${name}`, () => respondsOk(`http://${address}:${mesosAgentPort}/health`), 20_000, 25),
    ),
  ]);
}

async function initializeCalicoDatastore(rig: RigDescription): Promise<void> {
  // Clear Calico's data once per cluster start: no container survives `down`, so its endpoints and addresses are stale. The daemon's keys
  // are kept.
  const marker = join(rig.runDir, 'calico-filled');
  if (!existsSync(marker)) await createCalicoDatastore(rig.infraEtcd).clear();
  await completeCalico(rig);
  writeFileSync(marker, '');
}

/** Creates the cluster's missing Calico resources: pool, nodes and policies. Existing ones are unchanged. */
export async function completeCalico(rig: RigDescription): Promise<void> {
  const calico = createCalicoDatastore(rig.infraEtcd);
  const bits = Number(rig.subnet.split('/')[1]);
  await calico.initialize({
    // With NAT, a container's traffic would carry its agent's address, which GlusterFS' `auth.allow` admits.
    natOutgoing: false,
    endpointToHost: endpointToHost(rig),
    poolName: rig.network,
    pool: rig.pool,
    nodes: rig.agents.map(({ name, address }) => ({ name, address, bits })),
  });
  // The daemon and the gateway are not Calico endpoints, so the network's profile alone would drop their traffic.
  await calico.allowSource(`${rig.name}-machine`, rig.hostAddress);
  // Notebook code may reach only the containers' network, and the agents of an external Mesos.
  await calico.restrictEgress(`${rig.name}-enclosure`, [rig.pool], openToContainers(rig));
  await calico.allowEachOther(rig.network);
}

async function respondsOk(url: string): Promise<boolean> {
  try {
    return (await fetch(url, { signal: AbortSignal.timeout(2_000) })).ok;
  } catch {
    return false;
  }
}

/** etcdctl is installed in the same folder as etcd. */
const etcdctlOf = ({ etcdProgram }: RigSettings): string => join(dirname(etcdProgram), 'etcdctl');

/** Repairs the infra etcd after a power loss. @returns a warning about lost data, or `null` if none was lost */
export const mendStore = (rig: RigDescription, settings: RigSettings): Promise<string | null> =>
  mendInfraEtcd(rig.stateDir, infraPeerUrl(rig.hostAddress), etcdctlOf(settings));
