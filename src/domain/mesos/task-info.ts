import { RegentError } from '../errors.ts';
import type { PlacementOffer } from './placement.ts';

/**
 * `docker`: the Docker executor, which joins CNI networks only on the embedded agent and, beside a Docker network, on clusterd.
 * `mesos`: the Mesos containerizer, which reads the same image and joins CNI networks on every Mesos.
 */
export type Containerizer = 'docker' | 'mesos';

/** What the daemon asks Mesos to run: one container of the node image on the Calico network. */
export interface NodeTask {
  readonly taskId: string;
  readonly clusterName: string;
  readonly agentId: string;
  readonly image: string;
  readonly containerizer: Containerizer;
  readonly cpusMillis: number;
  readonly memMillis: number;
  /** Name of the CNI network. */
  readonly network: string;
  /** The daemon's public SSH key: only public keys travel in a TaskInfo, which every user of Mesos can read. */
  readonly authorizedKey: string;
  /** The folder on the agent that holds the shared storage as `share`. */
  readonly storagePath: string;
}

/** What all tasks of a cluster have in common. A launch's own spec overrides the image and the resources. */
export type TaskTemplate = Omit<NodeTask, 'taskId' | 'agentId' | 'storagePath'> & {
  /** The path of the share on agents that have no `storage` attribute. */
  readonly storagePath: string | undefined;
};

/** @throws {RegentError} `REGENT_NO_STORAGE` if neither the agent nor the settings name the path */
export function storagePathOf({ attributes, hostname }: PlacementOffer, template: TaskTemplate): string {
  const storagePath = attributes['storage'] ?? template.storagePath;
  if (storagePath !== undefined) return storagePath;
  throw new RegentError('REGENT_NO_STORAGE', `the agent ${hostname} has no shared storage path`, {
    next: 'Give the agent the attribute storage:PATH, or set `storage`.',
  });
}

/**
 * The minimum that sshd (privilege separation, terminals, login as another user), etcd and Jupyter need. Port 22 needs no capability,
 * because Docker lets any process in a container bind low ports.
 */
export const capabilities = ['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'KILL', 'SETGID', 'SETUID', 'SYS_CHROOT'] as const;

/** A container's limit on processes and threads. It allows about fifty kernels, and is low enough for a host with several containers. */
const maxProcesses = 1_024;

/** The size limit of /run, which holds service state, Jupyter's log and each kernel's history. */
const runFolderMiB = 256;

/** The size of /dev/shm. Its files outlive their writer, so the limit leaves the services 256 MiB, or half of a small container. */
function sharedMemoryMib({ memMillis }: NodeTask): number {
  const mib = Math.floor(memMillis / 1000);
  return Math.max(Math.ceil(mib / 2), mib - 256);
}

/** Mesos formats the size of /dev/shm in bytes as a 32-bit integer, so a larger one fails the launch or wraps around. */
const maxMesosShmMib = 2_047;

/** The mount point of the folder that holds the share. The image's `/shared` links into it. */
const storageMountPoint = '/mnt/regent';
/** If that folder has a mount of this name, each container keeps its etcd's data in it, where the data outlives the container. */
export const memberDataName = 'etcd-members';
/** With `notebook-dir`, that folder also holds the user's own under this name. */
export const notebookDirName = 'notebook-dir';
export const notebookDirMountPoint = `${storageMountPoint}/${notebookDirName}`;

/** Makes a container's absolute path into Jupyter's root relative. `os.getcwd()` gives one of the real paths, not /shared/notebooks. */
export const fromJupyterRoot = (path: string): string =>
  path.replace(/^\/((shared|mnt\/regent\/share)\/notebooks|mnt\/regent\/notebook-dir)(\/|$)/, './');

/** Matches exactly one public key: type, base64 and comment on one line. A private key or a second key would need more lines. */
const publicKeyLine = /^[a-z][a-z0-9@.-]* [A-Za-z0-9+/]+=*( [^\n\r]*)?$/;

/** TaskInfo in the shape of Mesos' JSON (mesos.proto, TaskInfo; ContainerInfo). */
export function nodeTaskInfo(task: NodeTask): { readonly [field: string]: unknown } {
  // Every user of Mesos can read a TaskInfo: a private key must not get into it.
  if (!publicKeyLine.test(task.authorizedKey))
    throw new RegentError('REGENT_TASK_INFO', 'the authorized key of a task is not one public key');
  const scalar = (name: string, thousandths: number) => ({ name, type: 'SCALAR', scalar: { value: thousandths / 1000 } });
  const labels = [
    { key: 'regent-cluster', value: task.clusterName },
    { key: 'regent-task', value: task.taskId },
  ];
  const { container, containerCommand, variables } = task.containerizer === 'docker' ? dockerContainer(task) : mesosContainer(task);
  return {
    name: task.taskId,
    task_id: { value: task.taskId },
    agent_id: { value: task.agentId },
    resources: [scalar('cpus', task.cpusMillis), scalar('mem', task.memMillis)],
    // With no shell and no command value, the image's entry point runs.
    command: {
      shell: false,
      ...containerCommand,
      environment: {
        variables: [variable('REGENT_CLUSTER', task.clusterName), variable('REGENT_AUTHORIZED_KEY', task.authorizedKey), ...variables],
      },
    },
    container: { ...container, network_infos: [{ name: task.network, labels: { labels } }] },
    labels: { labels },
  };
}

interface ContainerParts {
  readonly container: object;
  readonly containerCommand: object;
  readonly variables: readonly object[];
}

const variable = (name: string, value: string) => ({ name, type: 'VALUE', value });

/** Builds ContainerInfo.DockerInfo. Options that have no field there are passed as parameters of `docker run`. */
function dockerContainer(task: NodeTask): ContainerParts {
  const docker = {
    image: task.image,
    network: 'USER',
    force_pull_image: false,
    parameters: [
      { key: 'hostname', value: task.taskId },
      // Containers cannot reach a DNS server, so lookups should fail immediately instead of timing out.
      { key: 'dns', value: '127.0.0.1' },
      { key: 'cap-drop', value: 'ALL' },
      ...capabilities.map((value) => ({ key: 'cap-add', value })),
      // No process may gain privileges through setuid files or file capabilities.
      { key: 'security-opt', value: 'no-new-privileges' },
      { key: 'pids-limit', value: String(maxProcesses) },
      // Services, logins and kernels write to /run at every start, and would stall if it were on a busy disk.
      { key: 'tmpfs', value: `/run:mode=755,size=${runFolderMiB}m` },
      { key: 'tmpfs', value: `/dev/shm:mode=1777,size=${sharedMemoryMib(task)}m` },
      // Start with small packets and probe the path MTU, so that connections work if large packets are silently dropped (RFC 4821).
      { key: 'sysctl', value: 'net.ipv4.tcp_mtu_probing=2' },
      // Bind the share's parent folder with mount propagation, so that the container sees a remounted share.
      { key: 'volume', value: `${task.storagePath}:${storageMountPoint}:rw,rslave` },
    ],
  };
  return { container: { type: 'DOCKER', docker }, containerCommand: {}, variables: [] };
}

/** ContainerInfo.MesosInfo and LinuxInfo: Mesos' own containerizer with the same Docker image. */
function mesosContainer(task: NodeTask): ContainerParts {
  // Unlike under Docker, sshd needs a capability here to bind its low port.
  const granted = { capabilities: [...capabilities, 'NET_BIND_SERVICE'] };
  const volume = {
    mode: 'RW',
    container_path: storageMountPoint,
    source: { type: 'HOST_PATH', host_path: { path: task.storagePath, mount_propagation: { mode: 'HOST_TO_CONTAINER' } } },
  };
  return {
    container: {
      type: 'MESOS',
      hostname: task.taskId,
      mesos: { image: { type: 'DOCKER', docker: { name: task.image }, cached: true } },
      volumes: [volume],
      linux_info: {
        bounding_capabilities: granted,
        effective_capabilities: granted,
        share_pid_namespace: false,
        // Read by the namespaces/ipc isolator. Without it, only the memory limit bounds /dev/shm.
        ipc_mode: 'PRIVATE',
        shm_size: Math.min(sharedMemoryMib(task), maxMesosShmMib),
      },
    },
    containerCommand: { user: 'root' },
    variables: [
      // PID 1 is the Mesos executor here, so the image's tini must register as a subreaper to reap orphans (tini, "Subreaping").
      variable('TINI_SUBREAPER', '1'),
      // Limits that Mesos has no usable field for. The image's `limit` script and the agent's `executorWrapper` apply them.
      variable('REGENT_MEMORY_MIB', String(Math.floor(task.memMillis / 1000))),
      variable('REGENT_MAX_PROCESSES', String(maxProcesses)),
      variable('REGENT_SHM_MIB', String(sharedMemoryMib(task))),
    ],
  };
}
