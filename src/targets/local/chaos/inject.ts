/** Injects faults into a local cluster. A lock admits one run at a time, because two would mistake each other's faults for their own. */
import type { FaultName } from '../../../domain/fault-names.ts';
import type { ChaosCluster } from '../../../verify/chaos/cluster.ts';
import { runMix } from '../../../verify/chaos/mix.ts';
import type { Round } from '../../../verify/chaos/round.ts';
import { withLock } from '../../../util/lock.ts';
import { openChaosCluster } from './cluster.ts';
import { generator, openRounds } from './rounds.ts';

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
  return locked(name, async () => {
    const cluster = await openChaosCluster(name);
    try {
      return await work(cluster);
    } finally {
      await cluster.close();
    }
  });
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
