import type { EtcdLimits } from '../domain/etcd-limits.ts';
import type { VersionedRoster } from '../domain/kernel-lease.ts';
import type { Kernel, SavedKernels } from '../domain/kernels.ts';
import type { EtcdUsage } from '../domain/quorum-recovery.ts';
import type { EtcdSeed, Snapshot } from '../domain/snapshots.ts';
import type { JupyterFailure, JupyterLook } from '../domain/observations.ts';

/** A running container, as far as SSH is concerned. */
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
  /**
   * Whether each write waits for the disk. Without it a vote is lost with the host, and only with it: docs/design-notes.md says why that
   * is safe.
   */
  readonly fsync: boolean;
  readonly limits: EtcdLimits;
  /** CPUs that etcd may use at once. Default: all of the host's. */
  readonly cpus?: number;
}

/** Something that a container's supervisor reported, or the end of the connection it came over. */
export type NodeEvent =
  /** Also the etcd of a container that was killed as a whole: the connection has ended, and its port refuses others. */
  | { readonly kind: 'died'; readonly service: string; readonly wanted: boolean }
  /** A kernel was killed, not ended by its user. `outOfMemory` is `null` where the container cannot tell. */
  | { readonly kind: 'kernelEnded'; readonly notebook: string; readonly outOfMemory: boolean | null }
  /** All of its kernels, at the start of a watch and at each change. */
  | { readonly kind: 'kernels'; readonly kernels: readonly Kernel[] }
  | { readonly kind: 'disconnected'; readonly why: string };

/** What a look after a container finds where all is as it should be. */
export interface Tended {
  /**
   * Milliseconds of each second that the threads of its etcd, taken together, waited for a CPU since one of the looks before; `null`
   * where there was none, or where Linux does not tell.
   */
  readonly cpuWaitMsPerS: number | null;
}

/**
 * Everything the daemon does inside containers, over SSH. Each function may be called again with the same arguments.
 * Failures: `REGENT_NODE_UNREACHABLE` (no connection, also when it breaks midway), `REGENT_NODE_FAILED` (the command said no,
 * with its last words), `REGENT_HOST_KEY_CHANGED` (another host answers at that address: it has another key or, if
 * none is pinned, another task's hostname).
 */
export interface NodeShell {
  /**
   * First contact: waits until sshd answers, pins the host key (or checks it against `expectedFingerprint`), then signs host
   * and user keys with the cluster's authority and installs what SSH by name needs; makes shared directories ready. Ends a
   * Jupyter that runs, unless `keepsJupyter`.
   */
  provision(node: Node, options: ProvisionOptions, signal: AbortSignal): Promise<Provisioned>;
  /** Renews the container's certificates if they are due, and changes nothing else. Needs no `provision` by this daemon. */
  renewCertificates(node: Node, hostKeyFingerprint: string, signal: AbortSignal): Promise<void>;
  /** An initial member starts from the newest snapshot, and fails if the share is unavailable. Resolves to `null` for a joining member. */
  startEtcd(node: Node, start: EtcdStart, signal: AbortSignal): Promise<EtcdSeed | null>;
  /** Whether users have written to etcd through any member. Needs no quorum. */
  readEtcdUsage(node: Node, signal: AbortSignal): Promise<EtcdUsage>;
  /** Makes the container's etcd the only member of a new cluster with higher revisions; resolves to the last revision that it held. */
  rebuildEtcd(node: Node, signal: AbortSignal): Promise<string>;
  /** The snapshots of etcd in the shared storage, newest first. */
  listSnapshots(node: Node, signal: AbortSignal): Promise<readonly Snapshot[]>;
  /** Takes one more through the container's member, deletes old ones unless it is an undo snapshot, and resolves to the rest. */
  saveSnapshot(node: Node, options: { readonly isUndo: boolean }, signal: AbortSignal): Promise<readonly Snapshot[]>;
  /** Gives etcd exactly the keys that a snapshot has, then takes a snapshot of the result. */
  restoreSnapshot(node: Node, file: string, signal: AbortSignal): Promise<void>;
  /** Writes `/etc/hosts` in place, whole. */
  writeHosts(node: Node, table: string, signal: AbortSignal): Promise<void>;
  /**
   * Starts Jupyter if it does not run, and resolves when it answers with the token at the container's address. Without a roster, its
   * kernels stop with it.
   */
  startJupyter(node: Node, signal: AbortSignal, roster?: VersionedRoster): Promise<void>;
  /** Updates the serving Jupyter's roster. An image of an earlier release does not support it. */
  sendRoster(node: Node, roster: VersionedRoster, signal: AbortSignal): Promise<'accepted' | 'unsupported'>;
  /** Empty for an image of an earlier release. */
  listKernels(node: Node, signal: AbortSignal): Promise<readonly Kernel[]>;
  /** Interrupts the busy kernels, and has all kernels save their variables for their replacements. */
  saveKernels(node: Node, withinMs: number, signal: AbortSignal): Promise<SavedKernels>;
  /** Kills the container's kernels and terminals. */
  endKernels(node: Node, signal: AbortSignal): Promise<void>;
  /** Loads Jupyter without making it serve, and runs a cell in a new kernel. Rejects with the cause if either fails. */
  checkJupyter(node: Node, signal: AbortSignal): Promise<void>;
  /** Stops Jupyter, but not the kernels that it started under a roster; resolves when its port refuses. */
  stopJupyter(node: Node, signal: AbortSignal): Promise<void>;
  /** Whether Jupyter answers with the token, or else what its supervisor says. */
  lookAtJupyter(node: Node, signal: AbortSignal): Promise<JupyterLook>;
  /** Why a Jupyter that was started does not answer: what its user finds of the storage, or else the last words of its log. */
  explainJupyter(node: Node, signal: AbortSignal): Promise<JupyterFailure>;
  /**
   * Writes and reads a probe file among the notebooks, as the user who runs Jupyter; rejects where the storage is away, read-only, or
   * closed to that user.
   */
  probeStorage(node: Node, signal: AbortSignal): Promise<void>;
  /**
   * Puts right what other hands changed: sshd runs and lets others in, etcd runs where it was started, and no Jupyter runs unless
   * one may. Resolves where all is as it should be.
   */
  tend(node: Node, options: { readonly mayServe: boolean }, signal: AbortSignal): Promise<Tended>;
  /** Follows the supervisor's reports until stopped. */
  watch(node: Node, onEvent: (event: NodeEvent) => void): { stop(): void };
  /** Closes the connection to a node and forgets its pinned key. */
  forget(node: Node): void;
  close(): Promise<void>;
}
