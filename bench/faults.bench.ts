/** Jupyter's downtime after each fault, and the time until the cluster is healthy: the medians that `./regent chaos` reports. */
import { regent, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

/** Recovery from a lost majority is slow, so that fault gets fewer rounds. */
const rounds = { 'kill-leader': 5, 'kill-follower': 5, 'move-leader': 5, 'kill-majority': 3 } as const;

interface Chaos {
  readonly median: { readonly serviceGapMs: number; readonly repairedMs: number };
  readonly rounds: readonly { readonly failedRequests: number }[];
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(({ name }) =>
    Promise.resolve(
      Object.entries(rounds).map(([fault, count]): Row => {
        const chaos = JSON.parse(regent('chaos', fault, '--name', name, '--count', String(count), '--json')) as Chaos;
        const [downtime, recovery] = [seconds(chaos.median.serviceGapMs), seconds(chaos.median.repairedMs)];
        const failed = chaos.rounds.reduce((sum, { failedRequests }) => sum + failedRequests, 0);
        return {
          what: fault,
          measured: `downtime ${downtime}, healthy after ${recovery}, ${failed} failed requests`,
          cells: [`\`${fault}\``, downtime, recovery, String(failed)],
        };
      }),
    ),
  );
}
