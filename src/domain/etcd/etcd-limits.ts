/** What an etcd member may use of its container's memory. */
export interface EtcdLimits {
  /** Above this, after compaction, etcd refuses puts. */
  readonly quotaMib: number;
  /** Soft limit of etcd's heap. */
  readonly heapMib: number;
  /** Raft entries, of up to 1.5 MiB each, that are kept in memory for slow followers. As many again accumulate between two truncations. */
  readonly raftEntries: number;
}

/** etcd's documentation recommends at most 8 GiB, and etcd's own backend quota must be set above this one. */
export const maxEtcdQuotaMib = 4096;

/**
 * Derives etcd's limits from a container's memory.
 * @param quotaMib the `etcd-quota` setting; default: an eighth of the memory, at most 256
 */
export function etcdLimits(memMib: number, quotaMib = Math.min(256, Math.floor(memMib / 8))): EtcdLimits {
  return { quotaMib, heapMib: Math.floor(memMib / 3), raftEntries: Math.min(5_000, Math.floor(memMib / 12)) };
}
