/** The view of a cluster that `verify` and `chaos` use: container engine, Mesos, Calico's datastore, etcd and the cluster's URL. */
import type { Exposure } from '../domain/exposure.ts';
import type { ClusterStatus } from '../domain/status.ts';
import type { ContainerEngine, ExecResult } from '../ports/container-engine.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { EtcdRegisters } from '../ports/etcd-registers.ts';
import type { Outside } from '../adapters/outside.ts';
import type { BlackHole, Cut } from '../targets/local/cut-off.ts';
import type { PartKind, PartState } from '../targets/local/part-states.ts';
import { wordsOf } from '../domain/errors.ts';

/** A running container, as the container engine reports it. */
export interface ObservedContainer {
  readonly id: string;
  /** The task that Mesos associates with this container, or `null` if there is none. */
  readonly taskId: string | null;
  /** The address of the container's eth0, or `null` if it has none or it could not be read. */
  readonly address: string | null;
}

export interface ObservedTask {
  readonly taskId: string;
  readonly agentId: string;
  readonly hostname: string;
  readonly state: string;
  readonly address: string | null;
  /** The container engine's id, or Mesos's own container id. */
  readonly containerId: string | null;
}

export interface ObservedEndpoint {
  readonly node: string;
  readonly containerId: string;
  readonly addresses: readonly string[];
}

export interface Listener {
  readonly address: string;
  readonly port: number;
  /** The listener's owner, as a noun phrase that follows "of" in a message. */
  readonly of: string;
  /** The agent whose containers are allowed to connect to this listener. */
  readonly openTo?: string;
}

/** The host processes that support the containers. */
export interface Components {
  /** As `recover --yes`; absent if the operator has reserved that decision with `on-quorum-loss: ask`. */
  confirmRecovery?(): Promise<void>;
  /** The local cluster's services. `pid` is `null` while a service is not running. */
  list(): readonly { readonly role: string; readonly pid: number | null }[];
  /** The states that the local cluster's components of this kind report. */
  states(kind: PartKind): Promise<readonly PartState[]>;
  signal(pid: number, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
  /** The active daemon's status, or `null` if no daemon responds. */
  daemon(): Promise<Pick<ClusterStatus, 'pid' | 'state' | 'frameworkId' | 'decisions'> | null>;
}

export interface ChaosCluster {
  readonly name: string;
  readonly size: number;
  /** One or more networks in CIDR notation, separated by commas. */
  readonly pool: string;
  /** Where Jupyter is served. */
  readonly outside: Outside;
  readonly token: string;
  readonly engine: ContainerEngine;
  readonly etcd: EtcdCluster;
  /** Key-value access to the cluster etcd. */
  readonly registers: EtcdRegisters;
  readonly parts: Components;
  tasks(): Promise<readonly ObservedTask[]>;
  /** Hostnames of the Mesos agents that are connected to the leading master. */
  agents(): Promise<readonly string[]>;
  endpoints(): Promise<readonly ObservedEndpoint[]>;
  /** Addresses that Calico's IPAM has given to containers. */
  allocations(): Promise<readonly { readonly address: string; readonly containerId: string }[]>;
  /** What containers must not reach: this cluster's control ports, and a canary on the host that listens until `close`. */
  listeners(): Promise<readonly Listener[]>;
  /** Runs a command as root over SSH in the container with this address, as an operator can. */
  asRoot(address: string, command: string): Promise<ExecResult>;
  /** Disconnects a part of the local cluster. Resolves to a function that restores the network. */
  cutOff(cut: Cut | BlackHole): Promise<() => Promise<void>>;
  /** The current route. */
  exposure(): Promise<Exposure>;
  close(): Promise<void>;
}

/** The subset of `ChaosCluster` that the conditions need. The optional members require access to the hosts. */
export interface ClusterView
  extends
    Pick<ChaosCluster, 'name' | 'size' | 'pool' | 'outside' | 'token' | 'etcd' | 'tasks' | 'endpoints' | 'listeners' | 'asRoot'>,
    Partial<Pick<ChaosCluster, 'allocations'>> {
  readonly parts?: Pick<Components, 'states'>;
  readonly engine: Pick<ContainerEngine, 'list' | 'exec'>;
}

/** A snapshot of the containers and tasks, shared by the conditions of one check. */
export interface Snapshot {
  /** All running containers, including those without a task. */
  readonly running: readonly ObservedContainer[];
  /** The running containers that belong to a task of the cluster. */
  readonly containers: readonly ObservedContainer[];
  readonly tasks: readonly ObservedTask[];
}

export async function takeSnapshot(cluster: ClusterView): Promise<Snapshot> {
  const [listed, tasks] = await Promise.all([cluster.engine.list(), cluster.tasks()]);
  const running = listed.filter(({ state }) => state === 'running' || state === 'paused');
  const seen = await Promise.all(
    running.map(async ({ id, names, state }): Promise<ObservedContainer> => {
      const task = tasks.find(({ containerId }) => containerId !== null && (containerId === id || names.includes(`mesos-${containerId}`)));
      const address = state === 'paused' ? null : await addressInside(cluster.engine, id);
      return { id, taskId: task?.taskId ?? null, address };
    }),
  );
  return { running: seen, containers: seen.filter(({ taskId }) => taskId !== null), tasks };
}

async function addressInside(engine: ClusterView['engine'], id: string): Promise<string | null> {
  const shown = await engine
    .exec(id, ['sh', '-c', 'ip -4 -o addr show dev eth0 2>/dev/null || hostname -I'], { timeoutMs: 4_000 })
    .catch(() => null);
  return shown === null ? null : (/(\d{1,3}(?:\.\d{1,3}){3})/.exec(shown.stdout)?.[1] ?? null);
}

/** Runs a shell script in a container. Never rejects: if the script cannot be run, the exit code is -1. */
export async function execIn(cluster: ClusterView, id: string, script: string, options: { timeoutMs?: number } = {}): Promise<ExecResult> {
  try {
    return await cluster.engine.exec(id, ['sh', '-c', script], options);
  } catch (error) {
    return { exitCode: -1, stdout: '', stderr: wordsOf(error) };
  }
}

/** Describes a failed command by its stderr or, if that is empty, by its exit status. */
export function exitReason(exitCode: number, stderr: string): string {
  return stderr.trim() || (exitCode < 0 ? 'timed out' : `exit status ${exitCode}`);
}
