/**
 * Injects overlapping faults while workloads use the cluster. A fault may start before the previous one is repaired, but etcd always keeps
 * its quorum.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { hostnamesByTask, withContainerLabels } from '../../../domain/containers/container-labels.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { FaultName } from '../../../domain/fault-names.ts';
import { canLose } from '../../../domain/etcd/membership.ts';
import { waitUntil, waitForValue } from '../../../util/wait.ts';
import { checkConditions } from '../conditions.ts';
import { watchDowntime } from './downtime-watch.ts';
import { takeSnapshot, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';
import { endpointOf, faults, observeRoles, type InjectedFault, type Fault, type FaultContext } from './faults.ts';
import { containerClient, jupyterClient, type ContainerClient } from './file-clients.ts';
import { FileWorkload } from './file-workload.ts';
import { requireHealthy, failuresOf } from './round.ts';
import { killReplica, killStorageClient } from './storage-faults.ts';
import { awaitSuccesses, etcdWorkload, type Workload, type WorkloadContext } from './workloads.ts';

const named = (...names: readonly FaultName[]): readonly Fault[] => names.map((name) => faults[name]);

/** Faults that kill or isolate an etcd member. */
const memberFaults = named('kill-follower', 'kill-leader', 'kill-process', 'exhaust-memory', 'partition', 'lose-agent');
/** Faults that leave all etcd members running. */
const otherFaults = [...named('move-leader', 'kill-daemon', 'kill-agent', 'kill-master'), killReplica, killStorageClient];

const maxPauseMs = 6_000;
const effectTimeoutMs = 15_000;
const repairTimeoutMs = 180_000;
const successTimeoutMs = 60_000;
const pollIntervalMs = 500;

export interface MixResult {
  /** Descriptions of the faults, in injection order. */
  readonly faults: readonly string[];
  /** Why faults that were drawn do not apply to this cluster. */
  readonly refused: readonly string[];
  /** One summary per workload. */
  readonly used: readonly string[];
  /** Longest time without a successful response at the cluster's URL. */
  readonly serviceGapMs: number;
  /** Time from the last fault until C1–C9 passed. */
  readonly repairedMs: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

export interface MixReporter {
  /** Receives the description of each injected fault. */
  readonly onFault: (description: string) => void;
  /** Receives each step after the last fault, as it begins. */
  readonly onProgress: (message: string) => void;
}

/** Injects `count` random faults while workloads run. */
export async function runMix(
  cluster: ChaosCluster,
  count: number,
  random: () => number,
  { onFault, onProgress }: MixReporter,
): Promise<MixResult> {
  requireHealthy(cluster, await checkConditions(cluster));
  let containers: readonly ObservedContainer[] = (await takeSnapshot(cluster)).containers;
  // The workloads draw at unpredictable times. Sharing the seeded generator would make the faults unrepeatable.
  const context = { cluster, random: Math.random, containers: () => containers };
  const watch = await watchDowntime(cluster.outside, cluster.token);
  const workloads = [etcdWorkload(context), fileWorkload(context)];
  try {
    const unready = await awaitSuccesses(workloads, 'before the first fault', successTimeoutMs);
    if (unready.length > 0)
      throw new RegentError('REGENT_CHAOS', unready.join('; '), {
        next: "No fault was injected. Check `./regent status` and the host's load.",
      });
    const injected: string[] = [];
    const refused: string[] = [];
    const recoveries: Promise<readonly string[]>[] = [];
    let possible = [...memberFaults, ...otherFaults];
    let lastMemberFault: InjectedFault | undefined;
    while (injected.length < count && possible.length > 0) {
      const fault = possible[Math.floor(random() * possible.length)] as Fault;
      const removesMember = memberFaults.includes(fault);
      if (removesMember && lastMemberFault !== undefined) await awaitLoss(lastMemberFault);
      const context = await awaitContext(cluster, random, removesMember);
      if (fault === faults['lose-agent'] && !(await canLoseLeadersAgent(context))) continue;
      containers = [context.leader, ...context.followers];
      const hostnames = hostnamesByTask((await cluster.parts.daemon())?.containers ?? []);
      const done = await fault.inject({ ...context, isOverlapping: true }).catch((error: unknown) => {
        if (!(error instanceof RegentError)) throw error;
        // REGENT_CHAOS means that the fault does not apply, for example with a single master. Other errors are transient.
        if (error.code !== 'REGENT_CHAOS') return null;
        possible = possible.filter((other) => other !== fault);
        refused.push(error.message);
        return null;
      });
      if (done === null) continue;
      if (removesMember) lastMemberFault = done;
      injected.push(done.did);
      onFault(withContainerLabels(done.did, hostnames));
      // These promises are awaited only at the end, so turn a rejection into a message now.
      recoveries.push(awaitRecovery(done).catch((error: unknown) => [`${done.did}: ${errorMessageOf(error)}`]));
      await delay(random() * maxPauseMs);
      containers = await refreshContainers(cluster, containers);
    }
    const { used, repairedMs, failed } = await awaitOutcome({
      recoveries,
      workloads,
      check: () => checkConditions(cluster).then(failuresOf, (error: unknown) => [String(error)]),
      refresh: async () => (containers = await refreshContainers(cluster, containers)),
      onProgress,
    });
    return { faults: injected, refused, used, serviceGapMs: Math.round(watch.stop().gapMs), repairedMs, ok: failed.length === 0, failed };
  } catch (error) {
    // Stop the workloads: their loops would keep this process alive, and their data would be left behind.
    await Promise.allSettled(workloads.map((workload) => workload.stop()));
    watch.stop();
    throw error;
  }
}

interface Aftermath extends Pick<MixReporter, 'onProgress'> {
  /** The violations of each fault, once it is undone. */
  readonly recoveries: readonly Promise<readonly string[]>[];
  readonly workloads: readonly Workload[];
  /** Returns the failures of C1–C9. */
  readonly check: () => Promise<readonly string[]>;
  /** Lists the containers again for the workloads. */
  readonly refresh: () => Promise<unknown>;
}

/** Waits for the repair after the last fault, then stops the workloads and checks their data. */
export async function awaitOutcome(aftermath: Aftermath): Promise<Pick<MixResult, 'used' | 'repairedMs' | 'failed'>> {
  const { recoveries, workloads, check, refresh, onProgress } = aftermath;
  const lastMs = performance.now();
  onProgress('waiting for the recovery from the last faults');
  const failed = (await Promise.all(recoveries)).flat();
  onProgress(`waiting up to ${repairTimeoutMs / 1_000} s for C1 to C9 to pass`);
  let last: readonly string[] = [];
  const isRepaired = await waitUntil(async () => (last = await check()).length === 0, repairTimeoutMs, pollIntervalMs);
  const repairedMs = Math.round(performance.now() - lastMs);
  onProgress("checking the workloads' data");
  await refresh();
  failed.push(...(await awaitSuccesses(workloads, 'after the last fault', successTimeoutMs)));
  const results = await Promise.all(workloads.map((workload) => workload.stop()));
  return {
    used: results.map(({ did }) => did),
    repairedMs,
    failed: [...failed, ...(isRepaired ? [] : last), ...results.flatMap((result) => result.violations)],
  };
}

function fileWorkload({ cluster, containers, random }: WorkloadContext): Workload {
  const clients = (): readonly ContainerClient[] => containers().map((container) => containerClient(cluster, container));
  return new FileWorkload({ containers: clients, jupyter: jupyterClient(cluster), random });
}

/** Lists the containers again, or returns the previous list if that fails, as it does while no Mesos master responds. */
function refreshContainers(cluster: ChaosCluster, before: readonly ObservedContainer[]): Promise<readonly ObservedContainer[]> {
  return takeSnapshot(cluster).then(
    ({ containers }) => containers,
    () => before,
  );
}

/**
 * Waits until the fault has taken effect. A member that is running out of memory, or was just cut off, still reports that it is healthy.
 */
export async function awaitLoss({ hasTakenEffect, successor }: InjectedFault): Promise<void> {
  await waitUntil(hasTakenEffect, repairTimeoutMs);
  if (successor !== undefined) await waitUntil(successor.isDone, repairTimeoutMs);
}

/** Waits until etcd has a leader and, if the fault removes a member, can lose one without losing its quorum. */
async function awaitContext(cluster: ChaosCluster, random: () => number, removesMember: boolean): Promise<FaultContext> {
  const observe = async (): Promise<FaultContext | null> => {
    const context = await observeRoles(cluster, random).catch(() => null);
    return context !== null && (!removesMember || (await canLoseOne(context))) ? context : null;
  };
  const context = await waitForValue(observe, repairTimeoutMs, pollIntervalMs);
  if (context !== null) return context;
  throw new RegentError('REGENT_CHAOS', `etcd did not recover within ${repairTimeoutMs / 1_000} s`);
}

function canLoseOne(context: FaultContext): Promise<boolean> {
  return canLoseAnyOf(
    context,
    [context.leader, ...context.followers].map((container) => [endpointOf(container).taskId]),
  );
}

/** Whether etcd keeps its quorum without the leader's agent. After an agent was lost, another one may run two members. */
export async function canLoseLeadersAgent(context: FaultContext): Promise<boolean> {
  const tasks = await context.cluster.tasks().catch(() => []);
  const agent = tasks.find(({ taskId }) => taskId === context.leader.taskId)?.hostname;
  const onAgent = tasks.filter(({ hostname }) => hostname === agent).map(({ taskId }) => taskId);
  return agent !== undefined && canLoseAnyOf(context, [onAgent]);
}

/** Whether etcd keeps its quorum without any one of these groups of task ids. */
async function canLoseAnyOf({ cluster, leader, followers }: FaultContext, groups: readonly (readonly string[])[]): Promise<boolean> {
  const endpoints = [leader, ...followers].map(endpointOf);
  const [listed, statuses] = await Promise.all([cluster.etcd.members(endpoints).catch(() => []), cluster.etcd.statuses(endpoints, 1_000)]);
  const healthy = statuses.filter(({ leaderId, isLearner }) => leaderId !== '0' && !isLearner).map(({ taskId }) => taskId);
  return listed.length >= cluster.size && groups.every((group) => canLose(listed, healthy, group));
}

/** Waits for one fault's recovery and runs its cleanup, such as restoring the network. Returns the violations. */
async function awaitRecovery({ did, hasTakenEffect, successor }: InjectedFault): Promise<readonly string[]> {
  await waitUntil(hasTakenEffect, effectTimeoutMs);
  if (successor === undefined) return [];
  const isDone = await waitUntil(successor.isDone, repairTimeoutMs);
  const violations = await successor.finish();
  return isDone ? violations : [...violations, `${did}: no ${successor.what} within ${repairTimeoutMs / 1_000} s`];
}
