import type { Settings } from '../settings.ts';

/** etcd's heartbeat interval and election timeout, and the reason for these values. */
export interface ElectionTimes {
  readonly heartbeatMs: number;
  /** A follower starts an election after a random time without heartbeats of one to two times this value (Raft, 5.2). */
  readonly electionMs: number;
  /** The reason, as a message for operators without a full stop. */
  readonly because: string;
}

/** The election timeout covers one stall each of leader, network and follower, with a safety factor of two. */
const stallsInTimeout = 6;
/** etcd's recommended ratio, at which one or two lost heartbeats do not trigger an election. */
const heartbeatsInTimeout = 10;
const minElectionMs = 500;
/** etcd's default, which is meant for machines of unknown performance. */
const maxElectionMs = 1_000;
const defaultElectionMs = maxElectionMs;
/** Heartbeats are the largest cost of an idle cluster. Six ticks of 90 ms detect a frozen leader as soon, on average, as ten of 50 ms. */
const minAutoHeartbeatMs = 90;

/**
 * Chooses etcd's heartbeat interval and election timeout. Explicit settings take precedence; otherwise both derive from `stallMs`, the
 * longest expected pause of a process. The stalls of leader, network and follower add up to delay a heartbeat, and some stalls are longer
 * than expected, so the timeout is a multiple of `stallMs`.
 *
 * The timeout has a lower bound because an election moves Jupyter: a spurious one costs the user seconds, while a shorter timeout saves
 * only tenths of a second. Its upper bound is etcd's default, so that a dead leader is still detected quickly.
 *
 * The result depends only on the settings, and `up` keeps `stall-ms` for the life of the cluster, so all members use the same values.
 */
export function electionTimes({
  heartbeatMs,
  electionMs,
  stallMs,
}: Pick<Settings, 'heartbeatMs' | 'electionMs' | 'stallMs'>): ElectionTimes {
  const timeout = electionMs === 'auto' ? timeoutFor(stallMs) : { ms: electionMs, because: 'election-ms is set' };
  if (heartbeatMs === 'auto' && electionMs === 'auto' && timeout.ms < minAutoHeartbeatMs * heartbeatsInTimeout) {
    // etcd counts the timeout in whole heartbeats.
    const ticks = Math.ceil(timeout.ms / minAutoHeartbeatMs);
    return { heartbeatMs: minAutoHeartbeatMs, electionMs: ticks * minAutoHeartbeatMs, because: timeout.because };
  }
  if (heartbeatMs === 'auto')
    return { heartbeatMs: Math.floor(timeout.ms / heartbeatsInTimeout) || 1, electionMs: timeout.ms, because: timeout.because };
  const minForHeartbeatMs = heartbeatMs * heartbeatsInTimeout;
  if (electionMs !== 'auto' || timeout.ms >= minForHeartbeatMs) return { heartbeatMs, electionMs: timeout.ms, because: timeout.because };
  return { heartbeatMs, electionMs: minForHeartbeatMs, because: 'heartbeat-ms is set' };
}

function timeoutFor(stallMs: number | undefined): { readonly ms: number; readonly because: string } {
  if (stallMs === undefined) return { ms: defaultElectionMs, because: 'stall-ms is not known' };
  const because = `processes stall for up to ${stallMs} ms`;
  const ms = stallMs * stallsInTimeout;
  if (ms < minElectionMs) return { ms: minElectionMs, because: `${because}; raised to the minimum, to avoid spurious elections` };
  if (ms > maxElectionMs) return { ms: maxElectionMs, because: `${because}; capped at the maximum, to keep failover fast` };
  return { ms, because };
}
