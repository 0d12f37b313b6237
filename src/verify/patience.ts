/** Retries for probes on a busy host, where a timeout may mean that this process stalled and not that the member is down. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ObservedWorld } from './world.ts';

const retryIntervalMs = 100;

/**
 * Wraps the world so that etcd requests are retried until a deadline, and a root login is tried twice.
 *
 * @param retryForMs how long to retry each etcd request
 */
export function patient(world: ObservedWorld, retryForMs: number): ObservedWorld {
  const { etcd } = world;
  return {
    ...world,
    // All probes run concurrently, and that load alone can make a login time out.
    asRoot: (address, command) => world.asRoot(address, command).catch(() => world.asRoot(address, command)),
    etcd: {
      ...etcd,
      async statuses(endpoints, timeoutMs) {
        const deadlineMs = performance.now() + retryForMs;
        for (;;) {
          // Poll all members again, so that the statuses describe the same moment.
          const statuses = await etcd.statuses(endpoints, timeoutMs);
          if (statuses.length >= endpoints.length || performance.now() > deadlineMs) return statuses;
          await pause(retryIntervalMs);
        }
      },
      members: (endpoints) => retry(retryForMs, () => etcd.members(endpoints)),
      putThroughOneGetThroughAll: (endpoints, key, value) =>
        retry(retryForMs, () => etcd.putThroughOneGetThroughAll(endpoints, key, value)),
    },
  };
}

async function retry<T>(durationMs: number, request: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + durationMs;
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await pause(retryIntervalMs);
    }
  }
}
