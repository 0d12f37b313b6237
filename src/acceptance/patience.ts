/** Questions that wait for a busy machine: this process may be held up longer than a member takes to answer. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ObservedWorld } from './world.ts';

const askAgainMs = 100;

/**
 * The same world, but a member of etcd counts as silent only after so long, however often it has to be asked, and a login is tried twice.
 *
 * @param patienceMs of each question to etcd
 */
export function patient(world: ObservedWorld, patienceMs: number): ObservedWorld {
  const { etcd } = world;
  return {
    ...world,
    // All are probed at the same time, and a login may be too slow for that alone.
    asRoot: (address, command) => world.asRoot(address, command).catch(() => world.asRoot(address, command)),
    etcd: {
      ...etcd,
      async statuses(endpoints, timeoutMs) {
        const untilMs = performance.now() + patienceMs;
        for (;;) {
          // All of them again, so that they are of one moment.
          const statuses = await etcd.statuses(endpoints, timeoutMs);
          if (statuses.length >= endpoints.length || performance.now() > untilMs) return statuses;
          await pause(askAgainMs);
        }
      },
      members: (endpoints) => untilAnswered(patienceMs, () => etcd.members(endpoints)),
      putThroughOneGetThroughAll: (endpoints, key, value) =>
        untilAnswered(patienceMs, () => etcd.putThroughOneGetThroughAll(endpoints, key, value)),
    },
  };
}

async function untilAnswered<T>(withinMs: number, question: () => Promise<T>): Promise<T> {
  const untilMs = performance.now() + withinMs;
  for (;;) {
    try {
      return await question();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
      await pause(askAgainMs);
    }
  }
}
