/** Resubscribes after every recoverable failure, for programs that have no statechart to do so. */
import { setTimeout as delay } from 'node:timers/promises';
import type { RegentError } from '../../domain/errors.ts';
import { backoffMs, type BackoffOptions } from '../../domain/backoff.ts';
import type { SubscribeOptions } from '../../protocols/mesos/calls.ts';
import type { MesosClient } from './client.ts';
import type { SubscriptionNews } from './subscription.ts';

export interface KeepSubscribedOptions extends SubscribeOptions, Partial<BackoffOptions> {
  /** Closes the subscription and stops retrying. */
  readonly signal: AbortSignal;
  /** Returns a number in [0, 1) for the backoff's jitter, so that clients do not all reconnect at once after a master restarts. */
  readonly random?: () => number;
}

/** The subscriptions' notifications, plus `backingOff` before each retry. */
export type KeptNews = SubscriptionNews | { readonly type: 'backingOff'; readonly forMs: number; readonly failures: number };

/**
 * Keeps a framework subscribed under the id that the master assigns, with exponential backoff between attempts.
 *
 * @returns the fatal error, `REGENT_MESOS_FAILED_OVER` or `REGENT_MESOS_REMOVED`; `null` if the signal aborted
 */
export async function keepSubscribed(
  client: MesosClient,
  options: KeepSubscribedOptions,
  listener: (news: KeptNews) => void,
): Promise<RegentError | null> {
  const { signal, random = Math.random, firstMs = 250, maxMs = 30_000 } = options;
  let { frameworkId } = options;
  let failures = 0;
  while (!signal.aborted) {
    const error = await new Promise<RegentError | null>((resolve) => {
      const subscription = client.subscribe({ ...options, frameworkId }, (news) => {
        if (news.type === 'event' && news.event.type === 'SUBSCRIBED') {
          frameworkId = news.event.subscribed?.framework_id.value ?? frameworkId;
          failures = 0;
        }
        listener(news);
        if (news.type === 'ended') {
          signal.removeEventListener('abort', stop);
          resolve(news.error);
        }
      });
      const stop = (): void => {
        subscription.close();
        resolve(null);
      };
      signal.addEventListener('abort', stop, { once: true });
    });
    if (error === null || signal.aborted) return null;
    if (error.code === 'REGENT_MESOS_FAILED_OVER' || error.code === 'REGENT_MESOS_REMOVED') return error;
    failures += 1;
    const forMs = backoffMs(failures, random(), { firstMs, maxMs });
    listener({ type: 'backingOff', forMs, failures });
    // An abort ends the wait, and with it the loop.
    await delay(forMs, undefined, { signal }).catch(() => undefined);
  }
  return null;
}
