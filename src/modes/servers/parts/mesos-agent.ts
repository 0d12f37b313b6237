/** A Mesos agent on every host. Its containers outlive a restart of the agent, and its id outlives a reboot. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { ownResolverFlag, containerizerFlags, hostCgroupVersion } from '../../../host/apache-mesos.ts';
import { mesosAgentPort, mesosAgentProgram } from '../../../host/mesos.ts';
import { binPath, type Program } from '../../../host/program.ts';
import { installFile } from '../../../util/files.ts';
import { isControlHost, type Host } from '../deployment.ts';
import type { HostFile, Part, PartContext, Placement, Unit } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile, unitFile } from '../unit-file.ts';
import {
  canDropCapabilities,
  installedProgram,
  launcherFolder,
  launcherWrappers,
  libraryPath,
  linkLaunchers,
  mesosBuild,
  mesosNeeds,
} from './engines/installed-mesos.ts';
import { cniFolders, containersCgroup, dockerHost, felixRunFolder, imageFolder } from './engines/layout.ts';
import {
  agentPrincipal,
  credentialOf,
  credentialsFile,
  frameworkPrincipal,
  installedCredential,
  isGaugeSet,
  queryMesos,
  randomSecrets,
  zooKeeperSessionMs,
  zooKeeperUrl,
  type Credential,
} from './engines/mesos-access.ts';
import { unmountBelow } from './engines/mounts.ts';
import { pickSecrets, secretOf } from './support.ts';

interface Capacity {
  readonly cpus: number;
  readonly memMib: number;
}

interface Agent {
  readonly program: Program;
  readonly files: readonly HostFile[];
}

const configFolder = ({ paths }: Placement): string => join(paths.config, 'mesos-agent');
const workFolder = ({ paths }: Placement): string => join(paths.data, 'mesos-agent');
const runFolder = ({ paths }: Placement): string => join(paths.run, 'mesos-agent');
const capacityFile = (placement: Placement): string => join(workFolder(placement), 'capacity.json');

const apiSecretName = ({ index }: Host): string => `mesos/api/${index}`;

/** The login for the agent's API, which runs commands as root. On a host that only runs containers, it is valid nowhere else. */
function apiCredential(context: PartContext): Credential {
  const { host, secrets } = context;
  return isControlHost(host)
    ? credentialOf(context, frameworkPrincipal)
    : { principal: host.name, secret: secretOf(secrets, apiSecretName(host)) };
}

/**
 * The resources that the agent offers. They never shrink, because the agent would lose its id. CPUs are only weights, so even a small host
 * offers four.
 */
function capacityOf(placement: Placement): Capacity {
  const file = capacityFile(placement);
  const before = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Capacity) : { cpus: 4, memMib: 0 };
  const totalMib = Math.floor(totalmem() / 2 ** 28) * 256;
  return { cpus: Math.max(before.cpus, availableParallelism()), memMib: Math.max(before.memMib, totalMib - 1_024, totalMib / 2) };
}

function embeddedAgent(context: PartContext, master: string, credentialFile: string): Agent {
  const { host, paths } = context;
  const program = mesosAgentProgram(paths.runtime, {
    name: host.name,
    address: host.meshAddress,
    master,
    zookeeperSessionMs: zooKeeperSessionMs,
    credentialFile,
    workDir: workFolder(context),
    dockerHost: dockerHost(paths),
    endpointStatusDir: join(felixRunFolder(paths), 'endpoint-status'),
    storageDir: paths.storage,
    ...cniFolders(context),
    ...capacityOf(context),
  });
  return { program, files: [] };
}

function installedAgent(context: PartContext, master: string, credentialFile: string): Agent {
  const { deployment, host, paths } = context;
  const { cpus, memMib } = capacityOf(context);
  const httpCredentials = credentialsFile(configFolder(context), [apiCredential(context)]);
  const imageCollection = { image_disk_headroom: 0.2, image_disk_watch_interval: { nanoseconds: 3_600e9 } };
  const program = installedProgram(context, 'mesos-agent', [
    `--port=${mesosAgentPort}`,
    `--hostname=${host.name}`,
    `--master=${master}`,
    `--credential=${credentialFile}`,
    `--http_credentials=${httpCredentials.path}`,
    `--work_dir=${workFolder(context)}`,
    `--runtime_dir=${runFolder(context)}`,
    `--fetcher_cache_dir=${join(workFolder(context), 'fetch')}`,
    `--launcher_dir=${launcherFolder(context)}`,
    `--executor_environment_variables=${JSON.stringify(libraryPath(deployment))}`,
    `--attributes=storage:${paths.storage}`,
    `--resources=cpus:${cpus};mem:${memMib};disk:10000`,
    '--reconfiguration_policy=additive',
    ...containerizerFlags({
      cgroupVersion: hostCgroupVersion(),
      cgroupsRoot: containersCgroup(deployment),
      imageDir: imageFolder(paths),
      imageStoreDir: join(workFolder(context), 'images'),
      canDropCapabilities: canDropCapabilities(deployment),
      ...cniFolders(context),
    }),
    `--image_gc_config=${JSON.stringify(imageCollection)}`,
    ownResolverFlag,
    // After a power cut, the agent releases its containers' addresses and tolerates a torn checkpoint.
    '--network_cni_root_dir_persist',
    '--no-strict',
    // A restarted agent kills the containers whose executors take longer.
    '--executor_reregistration_timeout=8secs',
    '--registration_backoff_factor=250ms',
    '--authentication_backoff_factor=250ms',
    '--authentication_timeout_min=2secs',
    '--authentication_timeout_max=3secs',
  ]);
  return { program, files: [httpCredentials, ...launcherWrappers(context)] };
}

function cgroupCommand({ deployment, paths }: Placement, action: 'create' | 'destroy'): string {
  const script = binPath(paths.runtime.sourceDir, 'containers-cgroup.sh');
  return commandLine(['/bin/sh', script, action, containersCgroup(deployment)]);
}

/**
 * The unit that owns the containers' cgroup. Stopping it kills the containers, at shutdown before the share and the mesh stop. Changing its
 * text restarts it, and so kills them too.
 */
function containersUnit(placement: Placement): Unit {
  const { deployment } = placement;
  const command = (action: 'create' | 'destroy'): string => cgroupCommand(placement, action);
  const text = unitFile({
    Unit: {
      Description: `Containers of Regent cluster ${deployment.name}`,
      After: ['mesh', 'share', 'docker', 'felix'].map((unit) => unitName(deployment.name, unit)),
    },
    Service: { Type: 'oneshot', RemainAfterExit: 'yes', ExecStart: command('create'), ExecStop: command('destroy'), TimeoutStopSec: 20 },
    Install: { WantedBy: 'multi-user.target' },
  });
  return { name: unitName(deployment.name, 'containers'), text };
}

export const mesosAgent: Part = {
  name: 'mesos-agent',
  runsOn: ({ deployment }) => deployment.mesos.kind !== 'external',
  needs: (placement) => mesosNeeds(placement, 'mesos-agent', mesosAgentPort),
  createSecrets: ({ hosts }) => randomSecrets(...hosts.filter((host) => !isControlHost(host)).map(apiSecretName)),
  workerSecrets: (host, secrets) => pickSecrets(secrets, `mesos/${agentPrincipal}`, apiSecretName(host), 'zookeeper/client'),

  resources(context) {
    const { deployment, paths } = context;
    const url = { path: join(configFolder(context), 'zk'), content: zooKeeperUrl(context) };
    const credential = { path: join(configFolder(context), 'agent.json'), content: JSON.stringify(credentialOf(context, agentPrincipal)) };
    const agent = (deployment.mesos.kind === 'embedded' ? embeddedAgent : installedAgent)(context, `file://${url.path}`, credential.path);
    const containers = containersUnit(context);
    const text = serviceFile({
      description: `Mesos agent of Regent cluster ${deployment.name}`,
      program: agent.program,
      after: [containers.name],
      service: {
        ExecStartPre: [
          commandLine(['findmnt', '--noheadings', '--mountpoint', join(paths.storage, 'share')]),
          // An upgrade does not restart the containers' unit, so the cgroup may lack a controller that this version needs.
          ...(deployment.mesos.kind === 'installed' ? [cgroupCommand(context, 'create')] : []),
        ],
        // systemd must neither kill the executors nor move them out of their containers' cgroups.
        KillMode: 'process',
        Delegate: 'yes',
        LimitNOFILE: 65_536,
      },
    });
    const files = [url, credential, ...agent.files];
    const restartOn = [...files.map(({ path }) => path), mesosBuild(deployment, 'mesos-agent')];
    return { files, units: [containers, { name: unitName(deployment.name, 'mesos-agent'), text, restartOn }] };
  },

  async prepare(context) {
    mkdirSync(workFolder(context), { recursive: true, mode: 0o700 });
    installFile(capacityFile(context), JSON.stringify(capacityOf(context)));
    if (context.deployment.mesos.kind === 'installed') linkLaunchers(context);
  },

  async health(context) {
    const isRegistered =
      context.deployment.mesos.kind === 'embedded'
        ? (await queryMesos(context, mesosAgentPort, '/health')).status === 200
        : await isGaugeSet(context, mesosAgentPort, 'slave/registered', installedCredential(configFolder(context)));
    return isRegistered ? null : 'the Mesos agent is not registered with a master';
  },

  remove: (context) => unmountBelow(context, [workFolder(context), runFolder(context)]),
};
