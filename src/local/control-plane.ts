/** The rig's infra etcd, Calico and Mesos. */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createCalicoDatastore, type CalicoService } from '../adapters/calico/datastore.ts';
import { agentFolders } from './agent-mounts.ts';
import type { RigAgent, RigDescription } from './description.ts';
import { writeIfDifferent } from './files.ts';
import { mendInfraEtcd } from './infra-etcd-copy.ts';
import { guardInfraEtcd, makeLogins } from './infra-etcd-users.ts';
import { certifiedInfraEtcdOf, infraEtcdOf, infraTlsOptions, makeInfraCertificates } from './infra-etcd.ts';
import { makeMesosCredentials } from './mesos-credentials.ts';
import { addService, awaitReady, startService } from './services.ts';
import type { RigSettings } from './settings.ts';
import { masterSessionMs, zooKeeperServices } from './zookeeper.ts';

const felixHealthPort = 9099;
const mesosAgentPort = 5051;

/** The embedded agent's executors are its own processes; Apache Mesos has some in the containers' network. */
const isMesosOurs = ({ mesos }: RigDescription): boolean => mesos === 'embedded';

/** What containers reach outside of their network: Mesos' own executors live in it, and speak to their agent. */
export const openToContainers = (rig: RigDescription): readonly CalicoService[] =>
  isMesosOurs(rig) ? [] : rig.agents.map(({ address }) => ({ address, port: mesosAgentPort }));

export function addControlPlaneServices(rig: RigDescription, services: string, settings: RigSettings): void {
  const { nodeProgram, sourceDir } = settings;
  const compileCache = process.env['NODE_COMPILE_CACHE'];
  const env: Readonly<Record<string, string>> = {
    REGENT_NODE: nodeProgram,
    ...(compileCache === undefined ? {} : { NODE_COMPILE_CACHE: compileCache }),
  };
  const program = (path: string): readonly string[] => [nodeProgram, join(sourceDir, path)];

  makeInfraCertificates(rig);
  makeLogins(rig.stateDir);
  addService(services, rig.logDir, { name: 'infra-etcd', command: etcdCommand(rig, settings.etcdProgram) });
  addService(services, rig.logDir, { name: 'upkeep', env, command: [...program('src/local/upkeep.ts'), rig.name, etcdctlOf(settings)] });
  for (const service of zooKeeperServices(rig)) addService(services, rig.logDir, service);
  const credentials = rig.mesos === 'embedded' ? makeMesosCredentials(rig.runDir) : null;
  for (const [k, master] of rig.masters.entries()) {
    if (credentials === null) break;
    addService(services, rig.logDir, {
      name: masterName(k),
      env,
      command: [
        ...program('src/embedded/mesos/master.ts'),
        '--ip',
        rig.hostAddress,
        '--port',
        new URL(master).port,
        '--work-dir',
        join(rig.stateDir, 'mesos-master', ...(k === 0 ? [] : [String(k + 1)])),
        '--allocation-interval',
        '250',
        '--credentials',
        credentials.all,
        ...(rig.zookeeper.length === 0 ? [] : ['--zk', rig.mesosMaster, '--zk-session-timeout', String(masterSessionMs)]),
      ],
    });
  }
  for (const agent of rig.agents) {
    const { enterCalico, endpointStatus } = agentFolders(rig, agent);
    writeCniConfigs(rig, agent, settings);
    addService(services, rig.logDir, {
      name: `felix-${agent.name}`,
      env: { ...env, ...felixEnvironment(rig, agent, settings) },
      command: [enterCalico, join(rig.calicoBinDir, 'calico-felix')],
    });
    if (credentials !== null)
      addService(services, rig.logDir, {
        name: `mesos-agent-${agent.name}`,
        env,
        command: [
          enterCalico,
          ...program('src/embedded/mesos/agent.ts'),
          '--master',
          rig.mesosMaster,
          '--credential',
          credentials.agent,
          '--zk-session-timeout',
          String(masterSessionMs),
          '--ip',
          agent.address,
          '--port',
          String(mesosAgentPort),
          '--hostname',
          agent.name,
          '--work-dir',
          agent.workDir,
          '--docker-host',
          rig.dockerHost,
          '--cni-config-dir',
          agent.cniConfigDir,
          '--cni-plugins-dir',
          rig.calicoBinDir,
          '--endpoint-status-dir',
          endpointStatus,
          '--attributes',
          `storage:${agent.storageDir}`,
          '--resources',
          `cpus:${settings.agentCpus};mem:${settings.agentMemMib};disk:10000`,
        ],
      });
  }
}

export const masterName = (k: number): string => (k === 0 ? 'mesos-master' : `mesos-master-${k + 1}`);

/** Services that elect and run the rig's masters. */
const masterServices = (rig: RigDescription): readonly string[] => [
  ...rig.zookeeper.map((_, k) => `zookeeper-${k + 1}`),
  ...rig.masters.map((_, k) => masterName(k)),
];

/** Everything but Calico, which needs the datastore filled first. */
export async function startControlPlane(rig: RigDescription, services: string): Promise<void> {
  const mesos = rig.mesos === 'embedded' ? [...masterServices(rig), ...rig.agents.map(({ name }) => `mesos-agent-${name}`)] : [];
  await Promise.all(['infra-etcd', ...mesos].map((name) => startService(services, name)));
}

export async function startCalico(rig: RigDescription, services: string, settings: RigSettings): Promise<void> {
  await awaitReady('infra-etcd', rig.logDir, () => createCalicoDatastore(rig.infraEtcd, 2_000).answers(), 30_000);
  await guardInfraEtcd(rig, etcdctlOf(settings), certifiedInfraEtcdOf(rig, 'root'));
  await fillCalicoDatastore(rig);
  await Promise.all(['upkeep', ...rig.agents.map(({ name }) => `felix-${name}`)].map((name) => startService(services, name)));
}

export async function awaitControlPlane(rig: RigDescription): Promise<void> {
  await Promise.all(
    rig.agents.map(({ name, address }) =>
      awaitReady(`felix-${name}`, rig.logDir, () => answers(`http://${address}:${felixHealthPort}/readiness`), 20_000, 25),
    ),
  );
  if (rig.mesos === 'external') return;
  await Promise.all([
    ...rig.masters.map((master, k) => awaitReady(masterName(k), rig.logDir, () => answers(`${master}/health`), 20_000, 25)),
    ...rig.agents.map(({ name, address }) =>
      awaitReady(`mesos-agent-${name}`, rig.logDir, () => answers(`http://${address}:${mesosAgentPort}/health`), 20_000, 25),
    ),
  ]);
}

async function fillCalicoDatastore(rig: RigDescription): Promise<void> {
  // The daemon's own keys outlive a rig that goes down; endpoints and addresses do not, because no container does.
  const marker = join(rig.runDir, 'calico-filled');
  if (!existsSync(marker)) await createCalicoDatastore(rig.infraEtcd).clear();
  await completeCalico(rig);
  writeFileSync(marker, '');
}

/** Makes what is missing of that which the rig's owner makes; what is there stays as it is. */
export async function completeCalico(rig: RigDescription): Promise<void> {
  const calico = createCalicoDatastore(rig.infraEtcd);
  const bits = Number(rig.subnet.split('/')[1]);
  await calico.initialize({
    // Otherwise a container would show its agent's address outside of the pool, and GlusterFS' `auth.allow` would let it in.
    natOutgoing: false,
    endpointToHost: isMesosOurs(rig) ? 'Drop' : 'Accept',
    poolName: rig.network,
    pool: rig.pool,
    nodes: rig.agents.map(({ name, address }) => ({ name, address, bits })),
  });
  // Daemon and gateway are no endpoints of the network; its profile alone would drop them.
  await calico.allowSource(`${rig.name}-machine`, rig.hostAddress);
  // What runs in a notebook reaches its own network and nothing else.
  await calico.encloseEndpoints(`${rig.name}-enclosure`, [rig.pool], openToContainers(rig));
  await calico.allowEachOther(rig.network);
}

async function answers(url: string): Promise<boolean> {
  try {
    return (await fetch(url, { signal: AbortSignal.timeout(2_000) })).ok;
  } catch {
    return false;
  }
}

/** Is beside `etcd`. */
const etcdctlOf = ({ etcdProgram }: RigSettings): string => join(dirname(etcdProgram), 'etcdctl');

const infraPeerOf = ({ hostAddress }: RigDescription): string => `https://${hostAddress}:2380`;

/** @returns what a power loss took of the infra etcd, and how it goes on; `null` where nothing is lost */
export const mendStore = (rig: RigDescription, settings: RigSettings): Promise<string | null> =>
  mendInfraEtcd(rig.stateDir, infraPeerOf(rig), etcdctlOf(settings));

function etcdCommand(rig: RigDescription, program: string): readonly string[] {
  const client = `https://${rig.hostAddress}:2379`;
  const peer = infraPeerOf(rig);
  return [
    program,
    '--name',
    'infra',
    '--data-dir',
    join(rig.stateDir, 'infra-etcd'),
    '--listen-client-urls',
    client,
    '--advertise-client-urls',
    client,
    '--listen-peer-urls',
    peer,
    '--initial-advertise-peer-urls',
    peer,
    '--initial-cluster',
    `infra=${peer}`,
    // A web page that a browser of root's shows must not write here.
    '--host-whitelist',
    rig.hostAddress,
    '--cors',
    client,
    // See infra-etcd-copy.ts.
    '--unsafe-no-fsync',
    '--auto-compaction-retention',
    '1h',
    // Its passwords are random, and long enough to need no slow hash.
    '--bcrypt-cost',
    '4',
    '--log-level',
    'warn',
    ...infraTlsOptions(rig.runDir),
  ];
}

/** Apache Calico speaks gRPC, the embedded one uses etcd's JSON gateway. */
const etcdOfCalico = (rig: RigDescription, { sourceDir }: RigSettings) =>
  rig.calicoBinDir === join(sourceDir, 'src/embedded/calico/bin') ? infraEtcdOf(rig, 'calico') : certifiedInfraEtcdOf(rig, 'calico');

/** What Felix needs where no Kubernetes is, as tried with the real one (Calico, "Configuring Felix"). */
function felixEnvironment(rig: RigDescription, agent: RigAgent, settings: RigSettings): Readonly<Record<string, string>> {
  const { endpoints: urls, ca, cert, key, login } = etcdOfCalico(rig, settings);
  const endpoints = urls.join(',');
  return {
    // Both pairs: without this one it looks for Kubernetes.
    DATASTORE_TYPE: 'etcdv3',
    ETCD_ENDPOINTS: endpoints,
    FELIX_DATASTORETYPE: 'etcdv3',
    FELIX_ETCDENDPOINTS: endpoints,
    ...(ca !== undefined && { ETCD_CA_CERT_FILE: ca, FELIX_ETCDCAFILE: ca }),
    ...(cert !== undefined && { ETCD_CERT_FILE: cert, FELIX_ETCDCERTFILE: cert }),
    ...(key !== undefined && { ETCD_KEY_FILE: key, FELIX_ETCDKEYFILE: key }),
    ...(login !== undefined && { ETCD_LOGIN_FILE: login }),
    FELIX_FELIXHOSTNAME: agent.name,
    FELIX_INTERFACEPREFIX: 'cali',
    FELIX_IPV6SUPPORT: 'false',
    FELIX_IPTABLESBACKEND: 'nft',
    FELIX_PROGRAMCLUSTERROUTES: 'Enabled',
    FELIX_BPFENABLED: 'false',
    FELIX_XDPENABLED: 'false',
    FELIX_DebugSkipCTLBCleanup: 'true',
    FELIX_IPINIPENABLED: 'false',
    FELIX_USAGEREPORTINGENABLED: 'false',
    FELIX_HEALTHENABLED: 'true',
    // The agent's address, so that the machine can ask without entering the namespace.
    FELIX_HEALTHHOST: agent.address,
    FELIX_HEALTHPORT: String(felixHealthPort),
    FELIX_LOGFILEPATH: 'none',
    FELIX_LOGSEVERITYFILE: 'none',
    FELIX_LOGSEVERITYSYS: 'none',
    FELIX_LOGSEVERITYSCREEN: 'Warning',
    FELIX_REPORTINGINTERVALSECS: '0',
    // What other hands change in the kernel is put right within this time; of themselves it is a minute and a half.
    FELIX_ROUTEREFRESHINTERVAL: '10',
    FELIX_IPTABLESREFRESHINTERVAL: '10',
    FELIX_NFTABLESREFRESHINTERVAL: '10',
    FELIX_DEFAULTENDPOINTTOHOSTACTION: isMesosOurs(rig) ? 'DROP' : 'ACCEPT',
    FELIX_ENDPOINTSTATUSPATHPREFIX: agentFolders(rig, agent).calicoRun,
  };
}

/** One CNI config an agent, twice: Mesos reads the result shape of CNI 0.2.0 only. */
function writeCniConfigs(rig: RigDescription, agent: RigAgent, settings: RigSettings): void {
  const { endpoints, ca, cert, key, login } = etcdOfCalico(rig, settings);
  for (const [folder, cniVersion] of [
    [agent.cniConfigDir, '0.3.1'],
    [agentFolders(rig, agent).mesosCniConfigDir, '0.2.0'],
  ] as const) {
    const config = {
      cniVersion,
      name: rig.network,
      type: 'calico',
      datastore_type: 'etcdv3',
      etcd_endpoints: endpoints.join(','),
      etcd_ca_cert_file: ca,
      etcd_cert_file: cert,
      etcd_key_file: key,
      etcd_login_file: login,
      nodename: agent.name,
      nodename_file_optional: true,
      mtu: 1500,
      log_level: 'warning',
      ipam: { type: 'calico-ipam', ipv4_pools: [rig.pool] },
    };
    writeIfDifferent(join(folder, `${rig.network}.conf`), `${JSON.stringify(config, null, 1)}\n`);
  }
}
