/** How long the outside address is silent after a fault, and how long the cluster is not whole: medians of `./regent chaos`. */
import { regent, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

/** A lost majority takes long to be made good, and says little more in a fifth round. */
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
        const [silent, whole] = [seconds(chaos.median.serviceGapMs), seconds(chaos.median.repairedMs)];
        const failed = chaos.rounds.reduce((sum, { failedRequests }) => sum + failedRequests, 0);
        return {
          what: fault,
          measured: `downtime ${silent}, healthy after ${whole}, ${failed} failed requests`,
          cells: [`\`${fault}\``, silent, whole, String(failed)],
        };
      }),
    ),
  );
}
