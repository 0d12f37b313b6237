/** Injects faults into a local cluster. A lock admits one run at a time, because two would mistake each other's faults for their own. */
import type { FaultName } from '../../../domain/fault-names.ts';
import type { ChaosCluster } from '../../../operations/verify/chaos/cluster.ts';
import { runMix, type MixReporter } from '../../../operations/verify/chaos/mix.ts';
import { runRound, type Round, type LastCheck } from '../../../operations/verify/chaos/round.ts';
import { withLock } from '../../../util/lock.ts';
import { withChaosCluster } from './cluster.ts';
import { waitForIdleCpus } from '../../../operations/verify/chaos/idle-wait.ts';
import { faults } from '../../../operations/verify/chaos/faults.ts';
import { Random } from '../../../sim/random.ts';
import { spread } from '../../../operations/spread.ts';
import { readStatusOf, localApi } from '../access/api.ts';

export interface ChaosRun {
  readonly cluster: string;
  readonly count: number;
  /** Determines the targets of the faults. */
  readonly seed: number;
}

interface Reporter {
  /** Receives a message for each container that has to be moved first. */
  readonly onProgress: (message: string) => void;
  readonly onRound: (round: Round, number: number) => void;
}

export function withFaultLock<T>(name: string, work: (cluster: ChaosCluster) => Promise<T>): Promise<T> {
  return withLock(`the faults of ${name}`, 0, () => withChaosCluster(name, work));
}

export const injectMix = ({ cluster, count, seed }: ChaosRun, reporter: MixReporter): ReturnType<typeof runMix> =>
  withFaultLock(cluster, (opened) => runMix(opened, count, generator(seed), reporter));

const moveTimeoutMs = 90_000;

/**
 * Stops after the first failed round, because further rounds on a broken cluster would be meaningless.
 *
 * @throws {RegentError} `REGENT_CHAOS` if the cluster is unhealthy before a fault
 */
export function injectRounds({ cluster, count, seed }: ChaosRun, fault: FaultName, reporter: Reporter): Promise<readonly Round[]> {
  return withFaultLock(cluster, async (opened) => {
    const random = generator(seed);
    const last: LastCheck = { conditions: null };
    const rounds: Round[] = [];
    while (rounds.length < count && rounds.at(-1)?.ok !== false) {
      // The daemon may have begun to move a container since the last round's check. `runRound` reports a cluster that stays unhealthy.
      if (rounds.length > 0)
        await localApi(cluster)
          .until(({ whole }) => whole, { timeoutMs: moveTimeoutMs })
          .catch(() => undefined);
      // Rebalance first: if a majority of the containers shares an agent, a fault on that agent would cost etcd its quorum.
      if ((await readStatusOf(cluster)).whole) await spread(localApi(cluster), reporter.onProgress);
      if (last.conditions !== null) await waitForIdleCpus();
      const round = await runRound(opened, faults[fault], random, last);
      rounds.push(round);
      reporter.onRound(round, rounds.length);
    }
    return rounds;
  });
}

/** A seeded generator of numbers in [0, 1). */
export function generator(seed: number): () => number {
  const random = new Random(seed);
  return () => random.int(0, 0xffff_ffff) / 0x1_0000_0000;
}
