import type { Rename, RunReport } from '../domain/jobs/decide.ts';
import type { Job } from '../domain/jobs/job.ts';
import type { Append, Ledger, LedgerMark } from '../domain/jobs/ledger.ts';
import type { Node } from './node-shell.ts';

/** All that a container is told about a run. It is data for a process of the notebook user. */
export interface RunOrder extends Pick<Job, 'notebook' | 'parameters' | 'timeoutMs'> {
  readonly rulesVersion?: Job['rulesVersion'];
  readonly failsOnErrorOutput?: Job['failsOnErrorOutput'];
  readonly key: string;
  readonly job: string;
  readonly number: number;
  /** ISO 8601. */
  readonly due: string;
  readonly result: string;
}

export interface Poll {
  /** A key that the container does not know is settled from the share, after which it cannot start. */
  readonly keys: readonly string[];
  readonly cancelled: readonly string[];
  /** Whether to check the share and measure the memory. */
  readonly isProbe: boolean;
}

export interface PollResult {
  /** A run that is still starting or being settled has no report. */
  readonly reports: ReadonlyMap<string, RunReport>;
  /** `null` without a probe, or if the container cannot write to the share. */
  readonly freeBytes: number | null;
}

/**
 * The jobs' ledger on the share and their processes, both reached through a container. Calls fail as those of `NodeShell` do, and with
 * `REGENT_OLDER_CONTAINERS` if the job service does not listen. A call that fails may still take effect.
 */
export interface JobStore {
  /** Milliseconds since the epoch. This clock can step in either direction. */
  nowMs(): number;
  /** Reads the ledger. It may lack the latest commits, in which case the next `append` fails. */
  read(node: Node, signal: AbortSignal): Promise<Ledger>;
  /** Resolves once the commit is durable. Fails unless it directly follows the last one. */
  append(node: Node, append: Append, signal: AbortSignal): Promise<void>;
  readMark(): Promise<LedgerMark | null>;
  saveMark(mark: LedgerMark): Promise<void>;
  /** Reads the recorded renames, oldest first. */
  readRenames(node: Node, signal: AbortSignal): Promise<readonly Rename[]>;
  /** Starts a run in the container, provided that the container can create the run's claim. */
  start(node: Node, order: RunOrder, signal: AbortSignal): Promise<void>;
  poll(node: Node, poll: Poll, signal: AbortSignal): Promise<PollResult>;
}
