import type { Confirmation } from '../etcd/recovery-plan.ts';
import type { KernelPlacement, PlannedCause } from '../jupyter/kernels.ts';

/** The command that a timeout belongs to. Each agent's drain has its own, so that it ends no work on another agent. */
type WaitKey = PlannedCause | `drain ${string}`;

export const drainKey = (hostname: string): WaitKey => `drain ${hostname}`;

/** The operator commands that stay in effect until they are reverted. They are stored, so that the next daemon applies them too. */
export interface StoredCommands {
  /** While paused, Regent makes no changes or repairs, and running containers keep running. */
  readonly isPaused: boolean;
  /** Hostnames of agents on which no container may run. */
  readonly drained: readonly string[];
  /** The desired number of containers; `null` for the number that the daemon was started with. */
  readonly size: number | null;
  /** Overrides the `log-level` setting. */
  readonly logLevel?: string;
  /** Overrides the `kernels` setting. */
  readonly kernels?: KernelPlacement;
  /** How long a planned removal waits for work. Set only if the latest such command specified it; otherwise there is no limit. */
  readonly kernelWaitsMs?: Readonly<Partial<Record<WaitKey, number>>>;
  /** Overrides the `egress` setting. */
  readonly egress?: string;
}

/** The allowed cluster sizes. Fewer than three members cannot tolerate a failure, and each additional one slows every write. */
export const sizes = { least: 3, most: 9 } as const;

/** An operator command, as an event for the cluster statechart. */
export type OperatorCommand =
  | { readonly type: 'cluster.pause' }
  | { readonly type: 'cluster.resume' }
  | { readonly type: 'agent.drain'; readonly hostname: string; readonly kernelWaitMs?: number }
  | { readonly type: 'agent.undrain'; readonly hostname: string }
  | { readonly type: 'cluster.scale'; readonly size: number; readonly kernelWaitMs?: number }
  /** Forces a new etcd cluster after a quorum loss, from this container or, with `null`, from the most up-to-date survivor. */
  | ({ readonly type: 'etcd.recover' } & Confirmation)
  /** Rebalances now: moves containers that share an agent to less loaded ones. */
  | { readonly type: 'containers.spread'; readonly kernelWaitMs?: number }
  /** Evicts a container at once, without waiting for its kernels. */
  | { readonly type: 'member.replace'; readonly taskId: string; readonly why: string }
  | SnapshotCommand;

/** A command to take or restore a snapshot of the cluster etcd. */
export type SnapshotCommand = { readonly type: 'etcd.snapshot' } | { readonly type: 'etcd.restore'; readonly file: string };

export const defaultCommands: StoredCommands = { isPaused: false, drained: [], size: null };

export function isSize(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= sizes.least && (value as number) <= sizes.most;
}

export function drain(commands: StoredCommands, hostname: string): StoredCommands {
  return commands.drained.includes(hostname) ? commands : { ...commands, drained: [...commands.drained, hostname].toSorted() };
}

/**
 * Returns the commands with a new timeout for work.
 * @param waitMs `undefined` removes the limit
 */
export function withKernelWait({ kernelWaitsMs, ...commands }: StoredCommands, key: WaitKey, waitMs: number | undefined): StoredCommands {
  const waits = Object.entries({ ...kernelWaitsMs, [key]: waitMs }).filter(([, ms]) => ms !== undefined);
  return waits.length === 0 ? commands : { ...commands, kernelWaitsMs: Object.fromEntries(waits) };
}

export function undrain(commands: StoredCommands, hostname: string): StoredCommands {
  return withKernelWait({ ...commands, drained: commands.drained.filter((each) => each !== hostname) }, drainKey(hostname), undefined);
}
