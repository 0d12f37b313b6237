/** Workloads that use etcd, Jupyter and the share during faults. Every acknowledged write must survive. */
import { setTimeout as delay } from 'node:timers/promises';
import { randomUUID } from 'node:crypto';
import type { Operation, Value } from '../../../domain/etcd/linearizability.ts';
import { RegisterHistories } from '../../../domain/etcd/register-histories.ts';
import { succeeds } from '../../../util/attempt.ts';
import { waitUntil } from '../../../util/wait.ts';
import { etcdEndpoints, execIn, exitReason, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';
import { jupyterClient } from './file-clients.ts';

/** A workload's summary, and one message per violated guarantee. */
export interface WorkloadResult {
  readonly did: string;
  readonly violations: readonly string[];
}

export interface Workload {
  /** What it does, such as "save through Jupyter". */
  readonly operation: string;
  /** The number of acknowledged writes so far. */
  readonly successes: () => number;
  /** Stops the workload and checks its data. Call this once the cluster is healthy again. */
  readonly stop: (containers: readonly ObservedContainer[]) => Promise<WorkloadResult>;
}

/** The workloads' dependencies. `containers` is a function because faults replace containers. */
export interface WorkloadContext {
  readonly cluster: ChaosCluster;
  readonly containers: () => readonly ObservedContainer[];
  readonly random: () => number;
}

const etcdClients = 4;
const pauseMs = { etcd: 20, jupyter: 200, share: 500 } as const;
const saveTimeoutMs = 10_000;
/** A storage replica may still be recovering, which makes the first access to each file slow. */
const finalCheck = { timeoutMs: 120_000 };
const writeTimeoutMs = 8_000;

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
      await delay(pauseMs.etcd);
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

/** Repeatedly saves an increasing number to one file, through Jupyter at the cluster's URL. */
export function jupyterWorkload({ cluster }: WorkloadContext): Workload {
  const file = `chaos-${randomUUID()}.txt`;
  let isStopped = false;
  let acknowledged = 0;
  let saves = 0;
  const request = (method: string, body?: string): ReturnType<ChaosCluster['outside']['ask']> =>
    cluster.outside.ask(`/api/contents/${file}`, {
      method,
      headers: { authorization: `token ${cluster.token}`, 'content-type': 'application/json' },
      signal: AbortSignal.timeout(saveTimeoutMs),
      ...(body !== undefined && { body }),
    });

  async function save(): Promise<void> {
    for (let number = 1; !isStopped; number += 1) {
      const isSaved = await request('PUT', JSON.stringify({ type: 'file', format: 'text', content: String(number) })).then(
        async (response) => {
          await response.arrayBuffer();
          return response.ok;
        },
        () => false,
      );
      if (isSaved) [acknowledged, saves] = [number, saves + 1];
      await delay(pauseMs.jupyter);
    }
  }

  const saving = save();
  return {
    operation: 'save through Jupyter',
    successes: () => saves,
    async stop(containers) {
      isStopped = true;
      await saving;
      const read = await Promise.all(containers.map(({ id }) => execIn(cluster, id, `cat /shared/notebooks/${file}`, finalCheck)));
      await request('DELETE').catch(() => undefined);
      await jupyterClient(cluster).purgeHistory(file);
      return {
        did: `${saves} saves through Jupyter`,
        violations: read.flatMap(({ exitCode, stdout, stderr }, k) => {
          if (Number(stdout) >= acknowledged) return [];
          return exitCode === 0
            ? [`${containers[k]?.taskId} reads save ${stdout.trim() || 'none'} of a file whose save ${acknowledged} was acknowledged`]
            : [`${containers[k]?.taskId} cannot read ${file}: ${exitReason(exitCode, stderr)}`];
        }),
      };
    },
  };
}

/** Creates numbered files on the share, each from a random container. */
export function shareWorkload({ cluster, containers, random }: WorkloadContext): Workload {
  const folder = `/shared/notebooks/chaos-${randomUUID()}`;
  const acknowledged: number[] = [];
  let isStopped = false;

  async function write(): Promise<void> {
    for (let number = 1; !isStopped; number += 1) {
      const present = containers();
      const container = present[Math.floor(random() * present.length)];
      if (container !== undefined) {
        const script = `mkdir -p ${folder} && echo ${number} > ${folder}/${number} && sync ${folder}/${number}`;
        const { exitCode } = await execIn(cluster, container.id, script, { timeoutMs: writeTimeoutMs });
        if (exitCode === 0) acknowledged.push(number);
      }
      await delay(pauseMs.share);
    }
  }

  const writing = write();
  return {
    operation: 'write to the shared storage',
    successes: () => acknowledged.length,
    async stop(now) {
      isStopped = true;
      await writing;
      const listed = await Promise.all(now.map(({ id }) => execIn(cluster, id, `cd ${folder} && cat *`, finalCheck)));
      const violations = listed.flatMap(({ exitCode, stdout, stderr }, k) => {
        const present = new Set(stdout.split('\n').map(Number));
        const lost = acknowledged.filter((number) => !present.has(number));
        if (lost.length === 0) return [];
        return exitCode === 0
          ? [`${now[k]?.taskId} does not see ${lost.length} files that were written: ${lost.slice(0, 5).join()}`]
          : [`${now[k]?.taskId} cannot read ${folder}: ${exitReason(exitCode, stderr)}`];
      });
      const [first] = now;
      if (first !== undefined && violations.length === 0) await execIn(cluster, first.id, `rm -rf ${folder}`, finalCheck);
      return { did: `${acknowledged.length} files written in the shared storage`, violations };
    },
  };
}
