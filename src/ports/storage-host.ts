import type { Answer } from '../domain/storage/fencing.ts';

export interface Round {
  /** By the names of the watched hosts. */
  readonly answers: Readonly<Record<string, Answer>>;
  /** This host's client: `null` if none runs, and `unknown` if it does not respond. */
  readonly client: { readonly address: string; readonly isEvicted: boolean } | null | 'unknown';
}

export interface Fence {
  /** Hosts whose replicas are declared down. */
  readonly hosts: readonly string[];
  /** Clients that lose their sessions and locks, and can never write again. */
  readonly clients: readonly string[];
}

/** What a host may run: everything, its replica without a client, or nothing. */
export type Admission = 'all' | 'replica' | 'none';

/** The replicated storage, as the keeper of one host sees it. */
export interface StorageHost {
  /** Resolves within a round. */
  survey(signal: AbortSignal): Promise<Round>;
  /** The host whose container runs Jupyter; `null` if there is none. */
  findServingHost(): Promise<string | null>;
  /** Idempotent. Needs a majority of the replicas. */
  fence(fence: Fence): Promise<void>;
  /** Kills the other services at once, and keeps them from starting. */
  admit(admission: Admission): void;
  /** Kills the client, whose supervisor then mounts the share again. */
  remount(): void;
}
