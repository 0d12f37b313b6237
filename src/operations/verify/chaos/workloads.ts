/** Workloads use the cluster during faults, and every acknowledged write must survive. The one for files is in file-workload.ts. */
import { setTimeout as delay } from 'node:timers/promises';
import { randomUUID } from 'node:crypto';
import type { Operation, Value } from '../../../domain/etcd/linearizability.ts';
import { RegisterHistories } from '../../../domain/etcd/register-histories.ts';
import { succeeds } from '../../../util/attempt.ts';
import { waitUntil } from '../../../util/wait.ts';
import { etcdEndpoints, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';

/** A workload's summary, and one message per violated guarantee. */
export interface WorkloadResult {
  readonly did: string;
  readonly violations: readonly string[];
}

export interface Workload {
  /** What it does, such as "write to etcd". */
  readonly operation: string;
  /** The number of acknowledged writes so far. */
  readonly successes: () => number;
  /** Stops the workload and checks its data. Call this once the cluster is healthy again. */
  readonly stop: () => Promise<WorkloadResult>;
}

/** The workloads' dependencies. `containers` is a function because faults replace containers. */
export interface WorkloadContext {
  readonly cluster: ChaosCluster;
  readonly containers: () => readonly ObservedContainer[];
  readonly random: () => number;
}

const etcdClients = 4;
const pauseMs = 20;

/** Waits for a further success of each workload, and returns a message for each that has none. Without writes, nothing can be lost. */
export async function awaitSuccesses(workloads: readonly Workload[], when: string, timeoutMs: number): Promise<readonly string[]> {
  const failures = workloads.map(async (workload) => {
    const before = workload.successes();
    const hasSucceeded = await waitUntil(() => workload.successes() > before, timeoutMs);
    return hasSucceeded ? [] : `no ${workload.operation} succeeded within ${timeoutMs / 1_000} s ${when}`;
  });
  return (await Promise.all(failures)).flat();
}

/** Four clients read, write and compare-and-swap the same keys through random members. The history must be linearizable. */
export function etcdWorkload({ cluster, containers, random }: WorkloadContext): Workload {
  const prefix = `regent-chaos/${randomUUID()}/`;
  const histories = new RegisterHistories();
  let writes = 0;
  let isStopped = false;

  async function client(number: number): Promise<void> {
    let last: Value = null;
    for (let count = 0; !isStopped; count += 1) {
      const present = etcdEndpoints(containers());
      const endpoint = present[Math.floor(random() * present.length)];
      const register = histories.current();
      const key = `${prefix}${register}`;
      const value = `${number}.${count}`;
      const chance = random();
      const calledMs = performance.now();
      const record = (operation: Operation): void => histories.note(register, operation);
      if (endpoint !== undefined) {
        if (chance < 0.5) {
          const read = await cluster.registers.read(endpoint, key).catch(() => undefined);
          if (read !== undefined) record({ kind: 'read', value: read, calledMs, returnedMs: performance.now() });
          last = read ?? null;
        } else if (chance < 0.75) {
          const isDone = await succeeds(cluster.registers.write(endpoint, key, value));
          if (isDone) writes += 1;
          record({ kind: 'write', value, calledMs, returnedMs: isDone ? performance.now() : null });
        } else {
          const done = await cluster.registers.swap(endpoint, key, last, value).catch(() => null);
          record({ kind: 'swap', expected: last, value, done, calledMs, returnedMs: done === null ? null : performance.now() });
        }
      }
      await delay(pauseMs);
    }
  }

  const clients = Promise.all(Array.from({ length: etcdClients }, (_, number) => client(number)));
  return {
    operation: 'write to etcd',
    successes: () => writes,
    async stop() {
      isStopped = true;
      await clients;
      const [endpoint] = etcdEndpoints(containers());
      if (endpoint !== undefined) await cluster.registers.clear(endpoint, prefix).catch(() => undefined);
      const { operations, registers } = histories.size;
      return {
        did: `${operations} operations on ${registers} keys of etcd`,
        violations: histories.impossible().map((register) => `the history of the key ${prefix}${register} is not linearizable`),
      };
    },
  };
}
