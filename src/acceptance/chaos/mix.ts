/**
 * Faults one upon another, also while the one before is being mended; never so many members of etcd at once that the others are no quorum.
 * Meanwhile programs use the cluster.
 */
import { RegentError, wordsOf } from '../../domain/errors.ts';
import type { FaultName } from '../../domain/fault-names.ts';
import { canLose } from '../../domain/membership.ts';
import { waitUntil } from '../../local/services.ts';
import { verifyWorld } from '../conditions.ts';
import { watchService } from '../service-watch.ts';
import { look, type SeenContainer, type World } from '../world.ts';
import { endpointOf, faults, setTheScene, type Done, type Fault, type Scene } from './faults.ts';
import { FileWorkload } from './file-workload.ts';
import { requireWhole, sentencesOf } from './round.ts';
import { killBrick, killStorageClient } from './storage-faults.ts';
import { useEtcd, useJupyter, useShare } from './users.ts';

const named = (...names: readonly FaultName[]): readonly Fault[] => names.map((name) => faults[name]);

/** Each ends a member of etcd, or cuts it off. */
const ofMembers = named('kill-follower', 'kill-leader', 'kill-process', 'exhaust-memory', 'partition', 'lose-agent');
/** All members go on. */
const ofOthers = [...named('move-leader', 'kill-daemon', 'kill-agent', 'kill-master'), killBrick, killStorageClient];

const mostPauseMs = 6_000;
const takesHoldWithinMs = 15_000;
const mendsWithinMs = 180_000;
const lookEveryMs = 500;

export interface Mixed {
  /** In order. */
  readonly faults: readonly string[];
  /** What programs did meanwhile. */
  readonly used: readonly string[];
  /** Longest time in which no request through the outside address was answered. */
  readonly serviceGapMs: number;
  /** From the last fault until C1–C9 held. */
  readonly repairedMs: number;
  readonly ok: boolean;
  readonly failed: readonly string[];
}

/** @param tell is given a sentence for each fault */
export async function playMix(world: World, count: number, random: () => number, tell: (sentence: string) => void): Promise<Mixed> {
  requireWhole(world, await verifyWorld(world));
  let containers: readonly SeenContainer[] = (await look(world)).containers;
  // The workloads draw at unpredictable times. Sharing the seeded generator would make the faults unrepeatable.
  const surroundings = { world, random: Math.random, containers: () => containers };
  const watch = await watchService(world.outside, world.token);
  const users = [useEtcd(surroundings), useJupyter(surroundings), useShare(surroundings), new FileWorkload(surroundings)];
  try {
    const struck: string[] = [];
    const aftermaths: Promise<readonly string[]>[] = [];
    let possible = [...ofMembers, ...ofOthers];
    while (struck.length < count && possible.length > 0) {
      const fault = possible[Math.floor(random() * possible.length)] as Fault;
      const scene = await sceneFor(world, random, ofMembers.includes(fault));
      containers = [scene.leader, ...scene.followers];
      const done = await fault.inject({ ...scene, isOneOfMany: true }).catch((error: unknown) => {
        if (!(error instanceof RegentError)) throw error;
        // A rig with one master has none to spare; other errors are those of a master or a member that is away for a moment.
        if (error.code === 'REGENT_CHAOS') possible = possible.filter((other) => other !== fault);
        return null;
      });
      if (done === null) continue;
      struck.push(done.did);
      tell(done.did);
      // Awaited only in the end: an error on the way is told then.
      aftermaths.push(settle(done).catch((error: unknown) => [`${done.did}: ${wordsOf(error)}`]));
      await new Promise((resolve) => setTimeout(resolve, random() * mostPauseMs));
      containers = await lookAgain(world, containers);
    }
    const lastMs = performance.now();
    const failed = (await Promise.all(aftermaths)).flat();
    let last: readonly string[] = [];
    const isMended = await waitUntil(
      async () => {
        last = await verifyWorld(world).then(sentencesOf, (error: unknown) => [String(error)]);
        return last.length === 0;
      },
      mendsWithinMs,
      lookEveryMs,
    );
    const repairedMs = Math.round(performance.now() - lastMs);
    containers = await lookAgain(world, containers);
    const accounts = await Promise.all(users.map((user) => user.leave(containers)));
    const sentences = [...failed, ...(isMended ? [] : last), ...accounts.flatMap((account) => account.broken)];
    return {
      faults: struck,
      used: accounts.map(({ did }) => did),
      serviceGapMs: Math.round(watch.stop().gapMs),
      repairedMs,
      ok: sentences.length === 0,
      failed: sentences,
    };
  } catch (error) {
    // Their loops would keep this program alive, and what they wrote would stay.
    await Promise.allSettled(users.map((user) => user.leave(containers)));
    watch.stop();
    throw error;
  }
}

/** As they were where no Mesos master answers. */
function lookAgain(world: World, before: readonly SeenContainer[]): Promise<readonly SeenContainer[]> {
  return look(world).then(
    ({ containers }) => containers,
    () => before,
  );
}

/** Waits until there is a leader and, for a fault of a member, until etcd can lose one. */
async function sceneFor(world: World, random: () => number, endsMember: boolean): Promise<Scene> {
  let scene: Scene | null = null;
  const isReady = await waitUntil(
    async () => {
      scene = await setTheScene(world, random).catch(() => null);
      return scene !== null && (!endsMember || (await canLoseOne(scene)));
    },
    mendsWithinMs,
    lookEveryMs,
  );
  if (isReady && scene !== null) return scene;
  throw new RegentError('REGENT_CHAOS', `etcd did not recover within ${mendsWithinMs / 1_000} s`);
}

async function canLoseOne({ world, leader, followers }: Scene): Promise<boolean> {
  const endpoints = [leader, ...followers].map(endpointOf);
  const [listed, statuses] = await Promise.all([world.etcd.members(endpoints).catch(() => []), world.etcd.statuses(endpoints, 1_000)]);
  const healthy = statuses.filter(({ leaderId, isLearner }) => leaderId !== '0' && !isLearner).map(({ taskId }) => taskId);
  return listed.length >= world.size && endpoints.every(({ taskId }) => canLose(listed, healthy, [taskId]));
}

/** What the fault promises, while others strike: what was lost is done again by another, and a network that was cut comes back. */
async function settle({ did, hasTakenHold, successor }: Done): Promise<readonly string[]> {
  await waitUntil(hasTakenHold, takesHoldWithinMs);
  if (successor === undefined) return [];
  const isThere = await waitUntil(successor.isThere, mendsWithinMs);
  const sentences = await successor.aftermath();
  return isThere ? sentences : [...sentences, `${did}: no ${successor.what} within ${mendsWithinMs / 1_000} s`];
}
