/** Repeats a scenario's leader kill on the running cluster, and reports which member etcd elects, in which term, and how soon. */
import { RegentError } from '../../../domain/errors.ts';
import type { Leader } from '../../../domain/etcd/leadership.ts';
import { play, type Frame, type Scenario } from '../../../labs/engine/scenario.ts';
import { waitUntil } from '../../../util/wait.ts';
import { endpointOf, faults, observeRoles } from '../../../operations/verify/chaos/faults.ts';
import { watchLeaders } from '../../../operations/verify/chaos/leaders-watch.ts';
import { table } from '../../../util/output.ts';
import type { ChaosCluster } from '../../../operations/verify/chaos/cluster.ts';

/** A leader and its term. */
export interface LeaderTerm {
  readonly leader: string;
  readonly term: string;
}

export interface Comparison {
  readonly did: string;
  readonly lab: { readonly before: LeaderTerm; readonly after: LeaderTerm };
  readonly etcd: { readonly before: LeaderTerm; readonly after: LeaderTerm & { readonly afterMs: number } };
}

const electionTimeoutMs = 15_000;

const leaderIn = ({ nodes }: Pick<Frame, 'nodes'>): LeaderTerm | null => {
  const row = nodes.find((candidate) => candidate['state'] === 'leader');
  return row === undefined ? null : { leader: row['node'] ?? '', term: row['term'] ?? '' };
};

/** The first leader that the scenario kills, and its successor; `null` if it kills none. */
export function firstLeaderKill(scenario: Scenario): Comparison['lab'] | null {
  const moments = play(scenario).frames.flatMap(({ moves }) => moves);
  let before: LeaderTerm | null = null;
  for (const [k, { move, nodes }] of moments.entries()) {
    if (move.kind === 'event' && move.event.type === 'crash' && move.node === before?.leader) {
      const after = moments.slice(k).flatMap((moment) => leaderIn(moment) ?? [])[0];
      return after === undefined ? null : { before, after };
    }
    before = leaderIn({ nodes });
  }
  return null;
}

const toLeaderTerm = ({ taskId, raftTerm }: Leader): LeaderTerm => ({ leader: taskId, term: raftTerm });

/** Kills the running cluster's leader. @throws {RegentError} `REGENT_CHAOS` if there is no leader, or no successor is elected in time */
export async function compareEtcd(cluster: ChaosCluster, lab: Comparison['lab'], withinMs = electionTimeoutMs): Promise<Comparison> {
  const context = await observeRoles(cluster, () => 0);
  const members = [context.leader, ...context.followers].map(endpointOf);
  const elected = watchLeaders(cluster, context.leadership, members);
  try {
    const killedMs = performance.now();
    const { did } = await faults['kill-leader'].inject(context);
    await waitUntil(() => Promise.resolve(elected.leaders().length > 0), withinMs);
    const [next] = elected.leaders();
    if (next === undefined) {
      throw new RegentError('REGENT_CHAOS', `etcd elected no other leader within ${withinMs / 1_000} s of the kill`, {
        next: 'Run `./regent status`.',
      });
    }
    return {
      did,
      lab,
      etcd: { before: toLeaderTerm(context.leadership), after: { ...toLeaderTerm(next), afterMs: Math.round(next.atMs - killedMs) } },
    };
  } finally {
    elected.stop();
  }
}

export function comparisonText({ did, lab, etcd }: Comparison): string {
  const led = ({ leader, term }: LeaderTerm): string => `${leader} leads term ${term}`;
  return `The same in the running cluster: ${did}.\n\n${table([
    ['', 'lab', 'etcd'],
    ['before', led(lab.before), led(etcd.before)],
    ['after', led(lab.after), `${led(etcd.after)}, seen ${etcd.after.afterMs} ms after the kill`],
  ])}\n`;
}
