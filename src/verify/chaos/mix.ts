/**
 * Injects overlapping faults while workloads use the cluster. A fault may start before the previous one is repaired, but etcd always keeps
 * its quorum.
 */
import { RegentError, wordsOf } from '../../domain/errors.ts';
import type { FaultName } from '../../domain/fault-names.ts';
import { canLose } from '../../domain/membership.ts';
import { waitUntil } from '../../util/wait.ts';
import { verifyWorld } from '../conditions.ts';
import { watchService } from './downtime-watch.ts';
import { look, type SeenContainer, type World } from '../cluster-view.ts';
import { endpointOf, faults, setTheScene, type Done, type Fault, type Scene } from './faults.ts';
import { FileWorkload } from './file-workload.ts';
import { requireWhole, sentencesOf } from './round.ts';
import { killBrick, killStorageClient } from './storage-faults.ts';
import { useEtcd, useJupyter, useShare } from './workloads.ts';

const named = (...names: readonly FaultName[]): readonly Fault[] => names.map((name) => faults[name]);

/** Faults that kill or isolate an etcd member. */
const memberFaults = named('kill-follower', 'kill-leader', 'kill-process', 'exhaust-memory', 'partition', 'lose-agent');
/** Faults that leave all etcd members running. */
const otherFaults = [...named('move-leader', 'kill-daemon', 'kill-agent', 'kill-master'), killBrick, killStorageClient];

const maxPauseMs = 6_000;
const effectTimeoutMs = 15_000;
const repairTimeoutMs = 180_000;
const pollIntervalMs = 500;

export interface Mixed {
  /** Descriptions of the faults, in injection order. */
  readonly faults: readonly string[];
  /** One summary per workload. */
  readonly used: readonly string[];
  /** Longest time without a successful response at the cluster's URL. */
  readonly serviceGapMs: number;
  /** Time from the last fault until C1–C9 passed. */
  readonly repairedMs: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

/** @param report called with the description of each injected fault */
export async function playMix(world: World, count: number, random: () => number, report: (message: string) => void): Promise<Mixed> {
  requireWhole(world, await verifyWorld(world));
  let containers: readonly SeenContainer[] = (await look(world)).containers;
  // The workloads draw at unpredictable times. Sharing the seeded generator would make the faults unrepeatable.
  const surroundings = { world, random: Math.random, containers: () => containers };
  const watch = await watchService(world.outside, world.token);
  const workloads = [useEtcd(surroundings), useJupyter(surroundings), useShare(surroundings), new FileWorkload(surroundings)];
  try {
    const injected: string[] = [];
    const aftermaths: Promise<readonly string[]>[] = [];
    let possible = [...memberFaults, ...otherFaults];
    while (injected.length < count && possible.length > 0) {
      const fault = possible[Math.floor(random() * possible.length)] as Fault;
      const scene = await sceneFor(world, random, memberFaults.includes(fault));
      containers = [scene.leader, ...scene.followers];
      const done = await fault.inject({ ...scene, isOneOfMany: true }).catch((error: unknown) => {
        if (!(error instanceof RegentError)) throw error;
        // REGENT_CHAOS means that the fault does not apply, for example with a single master. Other errors are transient.
        if (error.code === 'REGENT_CHAOS') possible = possible.filter((other) => other !== fault);
        return null;
      });
      if (done === null) continue;
      injected.push(done.did);
      report(done.did);
      // These promises are awaited only at the end, so turn a rejection into a message now.
      aftermaths.push(awaitRecovery(done).catch((error: unknown) => [`${done.did}: ${wordsOf(error)}`]));
      await new Promise((resolve) => setTimeout(resolve, random() * maxPauseMs));
      containers = await refreshContainers(world, containers);
    }
    const lastMs = performance.now();
    const failed = (await Promise.all(aftermaths)).flat();
    let last: readonly string[] = [];
    const isRepaired = await waitUntil(
      async () => {
        last = await verifyWorld(world).then(sentencesOf, (error: unknown) => [String(error)]);
        return last.length === 0;
      },
      repairTimeoutMs,
      pollIntervalMs,
    );
    const repairedMs = Math.round(performance.now() - lastMs);
    containers = await refreshContainers(world, containers);
    const accounts = await Promise.all(workloads.map((workload) => workload.leave(containers)));
    const violations = [...failed, ...(isRepaired ? [] : last), ...accounts.flatMap((account) => account.broken)];
    return {
      faults: injected,
      used: accounts.map(({ did }) => did),
      serviceGapMs: Math.round(watch.stop().gapMs),
      repairedMs,
      ok: violations.length === 0,
      failed: violations,
    };
  } catch (error) {
    // Stop the workloads: their loops would keep this process alive, and their data would be left behind.
    await Promise.allSettled(workloads.map((workload) => workload.leave(containers)));
    watch.stop();
    throw error;
  }
}

/** Lists the containers again, or returns the previous list if that fails, as it does while no Mesos master responds. */
function refreshContainers(world: World, before: readonly SeenContainer[]): Promise<readonly SeenContainer[]> {
  return look(world).then(
    ({ containers }) => containers,
    () => before,
  );
}

/** Waits until etcd has a leader and, if the fault removes a member, can lose one without losing its quorum. */
async function sceneFor(world: World, random: () => number, removesMember: boolean): Promise<Scene> {
  let scene: Scene | null = null;
  const isReady = await waitUntil(
    async () => {
      scene = await setTheScene(world, random).catch(() => null);
      return scene !== null && (!removesMember || (await canLoseOne(scene)));
    },
    repairTimeoutMs,
    pollIntervalMs,
  );
  if (isReady && scene !== null) return scene;
  throw new RegentError('REGENT_CHAOS', `etcd did not recover within ${repairTimeoutMs / 1_000} s`);
}

async function canLoseOne({ world, leader, followers }: Scene): Promise<boolean> {
  const endpoints = [leader, ...followers].map(endpointOf);
  const [listed, statuses] = await Promise.all([world.etcd.members(endpoints).catch(() => []), world.etcd.statuses(endpoints, 1_000)]);
  const healthy = statuses.filter(({ leaderId, isLearner }) => leaderId !== '0' && !isLearner).map(({ taskId }) => taskId);
  return listed.length >= world.size && endpoints.every(({ taskId }) => canLose(listed, healthy, [taskId]));
}

/** Waits for one fault's recovery and runs its cleanup, such as restoring the network. Returns the violations. */
async function awaitRecovery({ did, hasTakenHold, successor }: Done): Promise<readonly string[]> {
  await waitUntil(hasTakenHold, effectTimeoutMs);
  if (successor === undefined) return [];
  const isThere = await waitUntil(successor.isThere, repairTimeoutMs);
  const violations = await successor.aftermath();
  return isThere ? violations : [...violations, `${did}: no ${successor.what} within ${repairTimeoutMs / 1_000} s`];
}
