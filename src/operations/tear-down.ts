/** Tears down a cluster's Mesos framework through its daemon, and reports how far that got. */
import { canTearDown, type ClusterStatus } from '../domain/monitoring/status.ts';
import { poll } from '../util/wait.ts';

export interface RunningDaemon {
  /** Reads the daemon's state; `null` if it does not respond. */
  status(): Promise<Pick<ClusterStatus, 'tags'> | null>;
  /** Resolves to whether the framework was removed from Mesos and from the store. */
  tearDown(): Promise<boolean>;
}

export type TearDownResult =
  | { readonly kind: 'ended' }
  /** No teardown was requested. */
  | { readonly kind: 'notTold'; readonly why: string }
  /** The teardown may have reached Mesos, and the daemon has exited. */
  | { readonly kind: 'notEnded'; readonly why: string };

const pollIntervalMs = 50;

/**
 * Has the daemon tear down its framework, and returns the outcome.
 * @param withinMs how long to wait for the daemon to subscribe to Mesos
 */
export async function tearDownFramework(daemon: RunningDaemon, withinMs: number): Promise<TearDownResult> {
  const why = await awaitTearDownReady(daemon, withinMs);
  if (why !== null) return { kind: 'notTold', why };
  return (await daemon.tearDown()) ? { kind: 'ended' } : { kind: 'notEnded', why: 'the daemon could not tear it down' };
}

/** Returns `null` once the daemon accepts a teardown, or the reason why it does not. */
export async function awaitTearDownReady(daemon: RunningDaemon, withinMs: number): Promise<string | null> {
  const isReady = (status: Pick<ClusterStatus, 'tags'> | null): boolean => status !== null && canTearDown(status);
  const last = await poll(() => daemon.status(), isReady, withinMs, pollIntervalMs);
  if (isReady(last)) return null;
  return last !== null ? `the daemon could not subscribe within ${withinMs / 1000} s` : 'the daemon does not answer';
}
