import type { JupyterRoute, GatewayReport } from '../domain/jupyter/jupyter-route.ts';
import type { NameTable } from '../domain/containers/naming.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { ContainerSpec } from '../domain/containers/container-spec.ts';
import type { Rollout } from '../domain/changes/rollout.ts';
import type { DaemonLock } from './daemon-lock.ts';
import type { ChosenSurvivor } from '../domain/etcd/recovery-survey.ts';

/** A launch, recorded before it is sent to Mesos, so that a later daemon can reconcile the task instead of launching it again. */
export interface LaunchIntent {
  readonly taskId: string;
  /** The slot that the task fills, starting at 0. */
  readonly slot: number;
  /** Counts the launches of a slot, from 1. */
  readonly incarnation: number;
  readonly agentId: string;
  readonly hostname: string;
  /** The task that this one replaces; `null` for a first launch. */
  readonly replaces: string | null;
  /** Known once the task runs. */
  readonly address: string | null;
  readonly containerId: string | null;
  /** SHA-256 fingerprint of the host key pinned at first contact. */
  readonly hostKeyFingerprint: string | null;
  /** Whether its etcd was ever started with a membership. */
  readonly etcdStarted: boolean;
  /** The `--initial-cluster` value with which its etcd was started; `null` before the start. */
  readonly initialCluster: string | null;
  /** A stored intent may lack it. */
  readonly spec?: ContainerSpec;
}

/** The state that a daemon needs to take over from another. */
export interface StoredCluster {
  /** Increases each time an active daemon loads this state. Task ids include it, so they are never reused. */
  readonly generation: string;
  readonly frameworkId: string | null;
  readonly intents: readonly LaunchIntent[];
  readonly names: NameTable;
  readonly route: JupyterRoute;
  readonly commands: StoredCommands;
  /** Absent before the first rollout. */
  readonly rollout?: Rollout;
  /** The id of the share's marker. Absent until the share is marked. */
  readonly marker?: string;
}

/**
 * The daemon's own small state in the infra etcd. Every write carries the daemon's lease: a deposed daemon's writes fail
 * with `REGENT_DEPOSED` and change nothing. Every call ends within `deadlineMs` or fails with `REGENT_STORE_UNREACHABLE`.
 */
export interface ClusterStore {
  readonly lock: DaemonLock;
  /**
   * Whether this daemon's lease is certainly still valid, so that no other daemon is active. It uses only the local clock, and turns false
   * a safety margin before the lease can expire.
   */
  holdsLease(): boolean;
  load(): Promise<StoredCluster>;
  /** A linearizable read for a standby. Unlike `load`, it repairs and remembers nothing. */
  peek(): Promise<Pick<StoredCluster, 'route' | 'intents' | 'commands'>>;
  saveFrameworkId(frameworkId: string | null): Promise<void>;
  saveIntent(intent: LaunchIntent): Promise<void>;
  deleteIntent(taskId: string): Promise<void>;
  saveNames(names: NameTable): Promise<void>;
  saveCommands(commands: StoredCommands): Promise<void>;
  saveRollout(rollout: Rollout): Promise<void>;
  saveMarker(marker: string): Promise<void>;
  saveSurvivor(survivor: ChosenSurvivor): Promise<void>;
  /** The survivor that the latest recovery of etcd chose; `null` if there was none. */
  readSurvivor(): Promise<ChosenSurvivor | null>;
  /** Whether a route has been opened since the last `erase` or `forgetServed`. */
  hasServed(): Promise<boolean>;
  forgetServed(): Promise<void>;
  /** Reads the route. For the active daemon the result is final: none of its earlier, timed-out writes can still take effect. */
  readRoute(): Promise<JupyterRoute>;
  /**
   * Replaces the route if the stored one is `expected`, and otherwise fails with `REGENT_EXPOSURE_CHANGED`. Repeating a successful call
   * succeeds.
   */
  replaceRoute(expected: JupyterRoute, next: JupyterRoute): Promise<void>;
  /** Resolves when every gateway reports an epoch of at least `epoch` or has lost its lease. */
  awaitGateways(epoch: number, signal: AbortSignal): Promise<readonly GatewayReport[]>;
  /**
   * Reads a secret, or generates it with `create` and stores it encrypted. Concurrent callers get the same value. Fails with
   * `REGENT_SECRET_SPOILT` if the stored value is corrupt.
   */
  secret(name: string, create: () => Promise<string>): Promise<string>;
  /** Overwrites a secret. Like every write, it succeeds only for the active daemon. */
  replaceSecret(name: string, secret: string): Promise<void>;
  /**
   * Closes the route, and deletes the launch intents, framework id, hostnames, operator commands, rollout, survivor and marker, and
   * resets `hasServed`. Secrets are kept. Used by `down`.
   */
  erase(): Promise<void>;
  close(): Promise<void>;
}

/** Reads a secret without creating it. Resolves to `null` if there is none, and otherwise fails as `secret` does. */
export function findSecret(store: Pick<ClusterStore, 'secret'>, name: string): Promise<string | null> {
  const absent = new Error(`there is no secret ${name}`);
  return store.secret(name, () => Promise.reject(absent)).catch((error: unknown) => (error === absent ? null : Promise.reject(error)));
}
