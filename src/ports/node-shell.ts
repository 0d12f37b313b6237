import type { MarkerReading } from '../domain/containers/share-marker.ts';
import type { EtcdLimits } from '../domain/etcd/etcd-limits.ts';
import type { VersionedRoster } from '../domain/jupyter/kernel-lease.ts';
import type { Kernel, SaveDeadline, SavedKernels, Work } from '../domain/jupyter/kernels.ts';
import type { EtcdUsage } from '../domain/etcd/quorum-recovery.ts';
import type { EtcdDisk, LocalState } from '../domain/etcd/recovery-survey.ts';
import type { HostLogs } from '../domain/etcd/seed-plan.ts';
import type { EtcdSeed, Snapshot } from '../domain/etcd/snapshots.ts';
import type { JupyterFailure, JupyterProbeResult } from '../domain/mesos/observations.ts';

/** A running container that the daemon connects to over SSH. */
export interface Node {
  readonly taskId: string;
  /** IPv4, dotted. */
  readonly address: string;
}

export interface Provisioned {
  /** SHA-256 fingerprint (`SHA256:…`) of the host key that was pinned. */
  readonly hostKeyFingerprint: string;
}

export interface ProvisionOptions {
  /** The host key that was pinned before; `null` at first contact. */
  readonly expectedFingerprint: string | null;
  readonly keepsJupyter: boolean;
}

export interface EtcdStart {
  /** `--name`: the task id. */
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly clusterToken: string;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly limits: EtcdLimits;
  /** CPUs that etcd may use at once. Default: all of the host's. */
  readonly cpus?: number;
}

/** An event from a container's supervisor, or the loss of the connection to it. */
export type NodeEvent =
  /** A service exited. This is also reported for etcd if the whole container was killed: the connection broke and its port refuses. */
  | { readonly kind: 'died'; readonly service: string; readonly isRequested: boolean }
  /** A kernel was killed rather than shut down by its user. `outOfMemory` is `null` if the container cannot determine the cause. */
  | { readonly kind: 'kernelEnded'; readonly notebook: string; readonly outOfMemory: boolean | null }
  /** The kernel supervisor dealt with a full disk. `stopped` names the writer's notebook, job or terminal; it is empty if there was none. */
  | { readonly kind: 'diskFilled'; readonly path: string; readonly stopped: string; readonly deletedMib: number; readonly freeMib: number }
  /** All of its kernels, at the start of a watch and at each change. */
  | { readonly kind: 'kernels'; readonly kernels: readonly Kernel[] }
  | { readonly kind: 'disconnected'; readonly why: string };

/** The result of a successful health check of a container. */
export interface NodeCheckResult {
  /**
   * Milliseconds per second that etcd's threads, in total, waited for a CPU since an earlier check; `null` at the first check, or if Linux
   * does not report it.
   */
  readonly cpuWaitMsPerS: number | null;
}

/**
 * Everything that the daemon does inside containers, over SSH. Each method may be repeated with the same arguments. Failures:
 * - `REGENT_NODE_UNREACHABLE`: the connection failed or broke during the call.
 * - `REGENT_NODE_FAILED`: the command failed; the message has the end of its output.
 * - `REGENT_HOST_KEY_CHANGED`: another host has that address. Its key differs or, if none is pinned, it has another task's hostname.
 */
export interface NodeShell {
  /**
   * Sets up a container: waits for sshd, pins the host key (or checks it against `expectedFingerprint`), signs host and user keys with the
   * cluster's CA, and configures SSH by hostname. Stops a running Jupyter unless `keepsJupyter` is set.
   */
  provision(node: Node, options: ProvisionOptions, signal: AbortSignal): Promise<Provisioned>;
  /** Renews the container's certificates if they are due, and changes nothing else. Needs no `provision` by this daemon. */
  renewCertificates(node: Node, hostKeyFingerprint: string, signal: AbortSignal): Promise<void>;
  /**
   * Starts the container's etcd member. An initial member starts from the newest snapshot, and fails if the share is unavailable. Resolves
   * to `null` for a joining member. It deletes the logs of the host's dead members that `initialCluster` does not name.
   */
  startEtcd(node: Node, start: EtcdStart, signal: AbortSignal): Promise<EtcdSeed | null>;
  /** Whether users have written to etcd through any member. Needs no quorum. */
  readEtcdUsage(node: Node, signal: AbortSignal): Promise<EtcdUsage>;
  /**
   * Makes the container's etcd the only member of a new cluster with higher revisions; resolves to the last revision that it held.
   * A repeated call changes nothing while that cluster has a quorum.
   *
   * @param leaves the id of the cluster to leave, if it is known. Once the member has left it, the call changes nothing.
   */
  rebuildEtcd(node: Node, leaves: string | null, signal: AbortSignal): Promise<string>;
  /** Whether a call of `rebuildEtcd` is running or has left etcd stopped, or else whether the member has data. etcd need not run. */
  probeEtcd(node: Node, signal: AbortSignal): Promise<LocalState>;
  /** Reads the position of the member's log, and checks the free space. etcd need not run. */
  readEtcdDisk(node: Node, signal: AbortSignal): Promise<EtcdDisk>;
  /** Lists the logs that dead members have left on the container's host. If there are any, it needs the share. */
  listDeadMembers(node: Node, signal: AbortSignal): Promise<HostLogs>;
  /** Saves the log of a dead member on the container's host as a snapshot, unless the newest one is as recent. */
  saveDeadMember(node: Node, taskId: string, signal: AbortSignal): Promise<void>;
  /** Lists the etcd snapshots in the share, newest first. */
  listSnapshots(node: Node, signal: AbortSignal): Promise<readonly Snapshot[]>;
  /**
   * Takes a snapshot through the container's member, prunes old ones, and resolves to those that remain. An undo snapshot and the first of
   * an etcd cluster prune nothing, because an operator may be about to restore the oldest.
   */
  saveSnapshot(
    node: Node,
    options: { readonly isUndo: boolean; readonly isFirst?: boolean },
    signal: AbortSignal,
  ): Promise<readonly Snapshot[]>;
  /** Replaces etcd's keys with those of a snapshot, then takes a snapshot of the result. */
  restoreSnapshot(node: Node, file: string, signal: AbortSignal): Promise<void>;
  /** Overwrites all of `/etc/hosts` in place. */
  writeHosts(node: Node, table: string, signal: AbortSignal): Promise<void>;
  /**
   * Starts Jupyter unless it is running, and resolves when it responds to an authenticated request at the container's address. Without a
   * roster, its kernels stop with it.
   */
  startJupyter(node: Node, signal: AbortSignal, roster?: VersionedRoster): Promise<void>;
  /** Updates the serving Jupyter's roster. */
  sendRoster(node: Node, roster: VersionedRoster, signal: AbortSignal): Promise<void>;
  /** Lists the container's kernels, jobs and programs. */
  listKernels(node: Node, signal: AbortSignal): Promise<readonly Work[]>;
  /** Interrupts the busy kernels, and has all kernels save their variables for their replacements. */
  saveKernels(node: Node, deadline: SaveDeadline, signal: AbortSignal): Promise<SavedKernels>;
  /** Loads Jupyter without making it serve, and runs a cell in a new kernel. Rejects with the cause if either fails. */
  checkJupyter(node: Node, signal: AbortSignal): Promise<void>;
  /** Stops Jupyter, but not the kernels that it started under a roster; resolves when its port refuses. */
  stopJupyter(node: Node, signal: AbortSignal): Promise<void>;
  /** Probes Jupyter with an authenticated request. If that fails, the result depends on whether its supervisor reports it down. */
  probeJupyter(node: Node, signal: AbortSignal): Promise<JupyterProbeResult>;
  /** Whether a standby Jupyter has loaded, and can serve at once. It waits half a second at most. */
  isStandbyReady(node: Node, signal: AbortSignal): Promise<boolean>;
  /** Diagnoses a Jupyter that was started but does not respond: returns the storage error that its user gets, or the error in its log. */
  diagnoseJupyter(node: Node, signal: AbortSignal): Promise<JupyterFailure>;
  /**
   * Writes and reads a probe file in the notebook folder, as Jupyter's user. Rejects if the share is unavailable, read-only or not
   * accessible to that user.
   */
  probeStorage(node: Node, signal: AbortSignal): Promise<void>;
  /**
   * Looks for the share's marker in the container's folder; `null` is a marker that no folder has. If it is there and `prepares` is set,
   * also creates the notebook user's folders.
   */
  readMarker(
    node: Node,
    options: { readonly marker: string | null; readonly prepares: boolean },
    signal: AbortSignal,
  ): Promise<MarkerReading>;
  /** Replaces the cluster's marker in the container's folder with a new one, and resolves to its id. */
  writeMarker(node: Node, signal: AbortSignal): Promise<string>;
  /** Creates a temporary file in the container's folder, and resolves to its name; `null` if the folder is not writable. */
  writeProbe(node: Node, signal: AbortSignal): Promise<string | null>;
  /** Which of these probes the container's folder has, and whether it has the notebook folder. */
  findProbes(
    node: Node,
    probes: readonly string[],
    signal: AbortSignal,
  ): Promise<{ readonly found: readonly string[]; readonly hasNotebooks: boolean }>;
  /** Deletes all of the cluster's files of `writeProbe` from the container's folder. */
  removeProbes(node: Node, signal: AbortSignal): Promise<void>;
  /**
   * Checks a container and repairs external changes: sshd must run and accept logins, etcd must run if it was started, and Jupyter must not
   * run unless `mayServe` is set. Resolves if the container is in that state.
   */
  checkHealth(node: Node, options: { readonly mayServe: boolean }, signal: AbortSignal): Promise<NodeCheckResult>;
  /** Streams the supervisor's events and the kernel lists until stopped. A broken connection ends it, as `disconnected`. */
  watch(node: Node, onEvent: (event: NodeEvent) => void): { stop(): void };
  /** Closes the connection to a node and forgets its pinned key. */
  forget(node: Node): void;
  close(): Promise<void>;
}

/** The methods that a daemon may call without its lease. All others are fenced. */
export const unfencedShellMethods = [
  'readEtcdUsage',
  'probeEtcd',
  'readEtcdDisk',
  'listDeadMembers',
  'listSnapshots',
  'listKernels',
  'probeJupyter',
  'isStandbyReady',
  'diagnoseJupyter',
  'probeStorage',
  'findProbes',
  'watch',
  'forget',
  'close',
] as const;
