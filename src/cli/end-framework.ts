/** Ends a cluster's framework in Mesos, through its daemon, and knows when that did not happen. */
import { isSubscribed, type ClusterStatus } from '../domain/status.ts';
import { waitUntil } from '../local/services.ts';

export interface RunningDaemon {
  /** `null` while it does not answer. */
  status(): Promise<Pick<ClusterStatus, 'state'> | null>;
  /** Whether the framework was ended and forgotten. */
  tearDown(): Promise<boolean>;
}

export type Ending =
  | { readonly kind: 'ended' }
  /** Mesos was not told anything. */
  | { readonly kind: 'notTold'; readonly why: string }
  /** Mesos may have been told; the daemon has ended. */
  | { readonly kind: 'notEnded'; readonly why: string };

const lookEveryMs = 50;

/** @param withinMs how long a daemon that is not subscribed may take until it is */
export async function endFramework(daemon: RunningDaemon, withinMs: number): Promise<Ending> {
  const why = await awaitTearDownReady(daemon, withinMs);
  if (why !== null) return { kind: 'notTold', why };
  return (await daemon.tearDown()) ? { kind: 'ended' } : { kind: 'notEnded', why: 'the daemon could not tear it down' };
}

/** Returns `null` once the daemon accepts a teardown, or the reason why it does not. A paused daemon accepts one without a subscription. */
export async function awaitTearDownReady(daemon: RunningDaemon, withinMs: number): Promise<string | null> {
  let answers = false;
  const isReady = await waitUntil(
    async () => {
      const status = await daemon.status();
      answers = status !== null;
      return status !== null && (isSubscribed(status.state) || status.state.startsWith('paused.'));
    },
    withinMs,
    lookEveryMs,
  );
  if (isReady) return null;
  return answers ? `the daemon could not subscribe within ${withinMs / 1000} s` : 'the daemon does not answer';
}
