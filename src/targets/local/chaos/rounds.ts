/** Runs consecutive rounds of fault injection on a local cluster. */
import { waitForIdleCpus } from '../../../verify/chaos/idle-wait.ts';
import { faults } from '../../../verify/chaos/faults.ts';
import { runRound, type Round, type LastCheck } from '../../../verify/chaos/round.ts';
import type { FaultName } from '../../../domain/fault-names.ts';
import { Random } from '../../../sim/random.ts';
import { openChaosCluster } from './cluster.ts';
import { spread } from '../../operations/spread.ts';
import { readStatusOf, localApi } from '../access/api.ts';

export interface Rounds {
  /** @throws {RegentError} `REGENT_CHAOS` if the cluster is unhealthy before the fault */
  next(fault: FaultName): Promise<Round>;
  close(): Promise<void>;
}

/**
 * @param seed determines the targets of the faults
 *
 * @param report receives a message for each container that has to be moved first
 */
export async function openRounds(cluster: string, seed: number, report: (sentence: string) => void): Promise<Rounds> {
  const world = await openChaosCluster(cluster);
  const random = generator(seed);
  const last: LastCheck = { conditions: null };
  return {
    async next(fault) {
      // Rebalance first: if a majority of the containers shares an agent, a fault on that agent would cost etcd its quorum.
      if ((await readStatusOf(cluster)).whole) await spread(localApi(cluster), report);
      if (last.conditions !== null) await waitForIdleCpus();
      return runRound(world, faults[fault], random, last);
    },
    close: () => world.close(),
  };
}

/** A seeded generator of numbers in [0, 1). */
export function generator(seed: number): () => number {
  const random = new Random(seed);
  return () => random.int(0, 0xffff_ffff) / 0x1_0000_0000;
}
