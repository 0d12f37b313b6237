/** The view of a cluster that the conditions use: container engine, Mesos, Calico's datastore, etcd and the cluster's URL. */
import type { ContainerEngine, ExecResult } from '../../ports/container-engine.ts';
import type { EtcdCluster, EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { GatewayClient } from '../../adapters/gateway-client.ts';
import type { PartState } from '../../domain/monitoring/part-state.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import type { CalicoEndpoint } from '../../adapters/calico/datastore.ts';
import type { OperatorTask } from '../../adapters/mesos/operator.ts';

/** A running container, as the container engine reports it. */
export interface ObservedContainer {
  readonly id: string;
  /** The task that Mesos associates with this container, or `null` if there is none. */
  readonly taskId: string | null;
  /** The address of the container's eth0, or `null` if it has none or it could not be read. */
  readonly address: string | null;
}

export interface Listener {
  readonly address: string;
  readonly port: number;
  /** The listener's owner, as a noun phrase that follows "of" in a message. */
  readonly of: string;
  /** The agent whose containers are allowed to connect to this listener. */
  readonly openTo?: string;
}

/** How the conditions reach a cluster, in any mode. `parts` and `allocations` need access to the hosts. */
export interface ClusterView {
  readonly name: string;
  readonly size: number;
  /** One or more networks in CIDR notation, separated by commas. */
  readonly pool: string;
  /** Where Jupyter is served. */
  readonly outside: GatewayClient;
  readonly token: string;
  readonly engine: Pick<ContainerEngine, 'list' | 'exec'>;
  readonly etcd: EtcdCluster;
  /** Replaces the default of `quickProbe`. */
  readonly quickProbeTimeoutMs?: number;
  readonly parts?: { states(kind: 'replica'): Promise<readonly PartState[]> };
  tasks(): Promise<readonly OperatorTask[]>;
  endpoints(): Promise<readonly CalicoEndpoint[]>;
  /** Addresses that Calico's IPAM has given to containers. */
  allocations?(): Promise<readonly { readonly address: string; readonly containerId: string }[]>;
  /** What containers must not reach: this cluster's control ports, and any canary. */
  listeners(): Promise<readonly Listener[]>;
  /** Runs a command as root over SSH in the container with this address, as an operator can. */
  asRoot(address: string, command: string): Promise<ExecResult>;
}

/** The timeout of `asRoot`. It must cover an SSH login from one container to another. */
export const rootCommandTimeoutMs = 16_000;

/** The timeout of a probe that an idle host answers at once. The default is short, because `chaos` polls frozen containers. */
export const quickProbe = ({ quickProbeTimeoutMs = 4_000 }: ClusterView): { readonly timeoutMs: number } => ({
  timeoutMs: quickProbeTimeoutMs,
});

/** A snapshot of the containers and tasks, shared by the conditions of one check. */
export interface Snapshot {
  /** All running containers, including those without a task. */
  readonly running: readonly ObservedContainer[];
  /** The running containers that belong to a task of the cluster. */
  readonly containers: readonly ObservedContainer[];
  readonly tasks: readonly OperatorTask[];
}

export async function takeSnapshot(cluster: ClusterView): Promise<Snapshot> {
  const [listed, tasks] = await Promise.all([cluster.engine.list(), cluster.tasks()]);
  const running = listed.filter(({ state }) => state === 'running' || state === 'paused');
  const observed = await Promise.all(
    running.map(async ({ id, names, state }): Promise<ObservedContainer> => {
      const task = tasks.find(({ containerId }) => containerId !== null && (containerId === id || names.includes(`mesos-${containerId}`)));
      const address = state === 'paused' ? null : await addressInside(cluster, id);
      return { id, taskId: task?.taskId ?? null, address };
    }),
  );
  return { running: observed, containers: observed.filter(({ taskId }) => taskId !== null), tasks };
}

async function addressInside(cluster: ClusterView, id: string): Promise<string | null> {
  const shown = await cluster.engine
    .exec(id, ['sh', '-c', 'ip -4 -o addr show dev eth0 2>/dev/null || hostname -I'], quickProbe(cluster))
    .catch(() => null);
  return shown === null ? null : (/(\d{1,3}(?:\.\d{1,3}){3})/.exec(shown.stdout)?.[1] ?? null);
}

/** Runs a shell script in a container. Never rejects: if the script cannot be run, the exit code is -1. */
export async function execIn(cluster: ClusterView, id: string, script: string, options: { timeoutMs?: number } = {}): Promise<ExecResult> {
  try {
    return await cluster.engine.exec(id, ['sh', '-c', script], options);
  } catch (error) {
    return { exitCode: -1, stdout: '', stderr: errorMessageOf(error) };
  }
}

/** Describes a failed command by its stderr or, if that is empty, by its exit status. */
export function exitReason(exitCode: number, stderr: string): string {
  return stderr.trim() || (exitCode < 0 ? 'timed out' : `exit status ${exitCode}`);
}

/** The etcd endpoints of the tasks or containers that have both a task id and an address. */
export function etcdEndpoints(members: readonly Pick<ObservedContainer, 'taskId' | 'address'>[]): readonly EtcdEndpoint[] {
  return members.flatMap(({ taskId, address }) => (taskId === null || address === null ? [] : { taskId, address }));
}

/** Abbreviates a container's id, as Docker does. */
export const shortId = (id: string): string => id.slice(0, 12);
