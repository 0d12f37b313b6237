/** Rounds of faults on a cluster of this machine, one after the other. */
import { untilCalm } from '../acceptance/chaos/calm.ts';
import { faults } from '../acceptance/chaos/faults.ts';
import { play, type Round, type LastCheck } from '../acceptance/chaos/round.ts';
import type { FaultName } from '../domain/fault-names.ts';
import { Random } from '../sim/random.ts';
import { localCluster } from './find-cluster.ts';
import { openRigWorld } from './rig-world.ts';
import { spread } from './spread.ts';
import { readStatusOf } from './until-status.ts';

export interface Rounds {
  /** @throws {RegentError} `REGENT_CHAOS` where the cluster is not whole to begin with */
  next(fault: FaultName): Promise<Round>;
  close(): Promise<void>;
}

/**
 * @param seed the same seed, the same victims
 * @param tell is given a sentence where containers have to be moved first
 */
export async function openRounds(cluster: string, seed: number, tell: (sentence: string) => void): Promise<Rounds> {
  const world = await openRigWorld(cluster);
  const random = generator(seed);
  const last: LastCheck = { conditions: null };
  return {
    async next(fault) {
      // Where most containers share an agent, a fault that strikes that agent takes etcd's quorum along.
      if ((await readStatusOf(cluster)).whole) await spread(localCluster(cluster).api, tell);
      if (last.conditions !== null) await untilCalm();
      return play(world, faults[fault], random, last);
    },
    close: () => world.close(),
  };
}

/** From 0 to less than 1; the same seed, the same victims. */
export function generator(seed: number): () => number {
  const random = new Random(seed);
  return () => random.int(0, 0xffff_ffff) / 0x1_0000_0000;
}
