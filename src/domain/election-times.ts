import type { Settings } from './settings.ts';

/** When etcd's members take their leader for dead, and why then. */
export interface ElectionTimes {
  readonly heartbeatMs: number;
  /** Without a heartbeat for so long, or up to twice that, by chance, a member calls an election (Raft, 5.2). */
  readonly electionMs: number;
  /** A sentence for an operator, without a full stop. */
  readonly because: string;
}

/** How many stalls an election timeout lasts: those of leader, network and follower, and as much again. */
const stallsInTimeout = 6;
/** etcd's own advice: that one heartbeat or two are lost calls no election. */
const heartbeatsInTimeout = 10;
const shortestMs = 500;
/** etcd's own standard, made for machines of which nothing is known. */
const longestMs = 1_000;
const unmeasuredMs = longestMs;
/** Heartbeats are the largest cost of an idle cluster. Six ticks of 90 ms detect a frozen leader as soon, on average, as ten of 50 ms. */
const shortestAutoHeartbeatMs = 90;

/**
 * Decides etcd's election times; a fixed setting wins. Else they follow from `stallMs`, for how long a process is held up at a time.
 * A heartbeat comes late by what the leader, the network and the follower are held up for, one after the other, and now and then a process
 * is held up for longer. So the timeout is many times that. It is never below the
 * shortest, because an election moves Jupyter, which costs its user seconds and every kernel: one that was not needed costs more than
 * the tenths of a second that each needed one would gain. Nor is it above etcd's own standard: a dead leader would go unnoticed for
 * too long.
 *
 * The same settings give the same times, and `up` keeps `stall-ms` as long as the cluster lives, so that all its members have the same.
 */
export function electionTimes({
  heartbeatMs,
  electionMs,
  stallMs,
}: Pick<Settings, 'heartbeatMs' | 'electionMs' | 'stallMs'>): ElectionTimes {
  const timeout = electionMs === 'auto' ? timeoutFor(stallMs) : { ms: electionMs, because: 'election-ms is set' };
  if (heartbeatMs === 'auto' && electionMs === 'auto' && timeout.ms < shortestAutoHeartbeatMs * heartbeatsInTimeout) {
    // etcd counts the timeout in whole heartbeats.
    const ticks = Math.ceil(timeout.ms / shortestAutoHeartbeatMs);
    return { heartbeatMs: shortestAutoHeartbeatMs, electionMs: ticks * shortestAutoHeartbeatMs, because: timeout.because };
  }
  if (heartbeatMs === 'auto')
    return { heartbeatMs: Math.floor(timeout.ms / heartbeatsInTimeout) || 1, electionMs: timeout.ms, because: timeout.because };
  const leastMs = heartbeatMs * heartbeatsInTimeout;
  if (electionMs !== 'auto' || timeout.ms >= leastMs) return { heartbeatMs, electionMs: timeout.ms, because: timeout.because };
  return { heartbeatMs, electionMs: leastMs, because: 'heartbeat-ms is set' };
}

function timeoutFor(stallMs: number | undefined): { readonly ms: number; readonly because: string } {
  if (stallMs === undefined) return { ms: unmeasuredMs, because: 'stall-ms is not known' };
  const because = `processes stall for up to ${stallMs} ms`;
  const ms = stallMs * stallsInTimeout;
  if (ms < shortestMs) return { ms: shortestMs, because: `${because}; raised to the minimum, to avoid spurious elections` };
  if (ms > longestMs) return { ms: longestMs, because: `${because}; capped at the maximum, to keep failover fast` };
  return { ms, because };
}
