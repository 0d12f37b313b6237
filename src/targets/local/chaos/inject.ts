/** Injects faults into a local cluster. A lock admits one run at a time, because two would mistake each other's faults for their own. */
import type { FaultName } from '../../../domain/fault-names.ts';
import type { ChaosCluster } from '../../../verify/chaos/cluster.ts';
import { runMix } from '../../../verify/chaos/mix.ts';
import { runRound, type Round, type LastCheck } from '../../../verify/chaos/round.ts';
import { withLock } from '../../../util/lock.ts';
import { openChaosCluster, withChaosCluster } from './cluster.ts';
import { waitForIdleCpus } from '../../../verify/chaos/idle-wait.ts';
import { faults } from '../../../verify/chaos/faults.ts';
import { Random } from '../../../sim/random.ts';
import { spread } from '../../operations/spread.ts';
import { readStatusOf, localApi } from '../access/api.ts';

export interface ChaosRun {
  readonly cluster: string;
  readonly count: number;
  readonly seed: number;
}

interface Reporter {
  readonly onProgress: (message: string) => void;
  readonly onRound: (round: Round, number: number) => void;
}

const locked = <T>(cluster: string, work: () => Promise<T>): Promise<T> => withLock(`the faults of ${cluster}`, 0, work);

export function withFaultLock<T>(name: string, work: (cluster: ChaosCluster) => Promise<T>): Promise<T> {
  return locked(name, () => withChaosCluster(name, work));
}

export const injectMix = ({ cluster, count, seed }: ChaosRun, onFault: (description: string) => void): ReturnType<typeof runMix> =>
  withFaultLock(cluster, (opened) => runMix(opened, count, generator(seed), onFault));

/** Stops after the first failed round, because further rounds on a broken cluster would be meaningless. */
export function injectRounds({ cluster, count, seed }: ChaosRun, fault: FaultName, reporter: Reporter): Promise<readonly Round[]> {
  return locked(cluster, async () => {
    const rounds = await openRounds(cluster, seed, reporter.onProgress);
    const results: Round[] = [];
    try {
      while (results.length < count && results.at(-1)?.ok !== false) {
        const round = await rounds.next(fault);
        results.push(round);
        reporter.onRound(round, results.length);
      }
      return results;
    } finally {
      await rounds.close();
    }
  });
}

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
