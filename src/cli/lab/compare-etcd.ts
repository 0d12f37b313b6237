/** The kill that a scenario plays, done to the running cluster: which member its etcd elects, in which term, and how soon. */
import { RegentError } from '../../domain/errors.ts';
import type { Leader } from '../../domain/leadership.ts';
import { play, type Frame, type Scenario } from '../../labs/kernel/scenario.ts';
import { waitUntil } from '../../local/services.ts';
import { endpointOf, faults, setTheScene } from '../../acceptance/chaos/faults.ts';
import { watchLeaders } from '../../acceptance/chaos/leaders-watch.ts';
import { table } from '../output.ts';
import type { World } from '../../acceptance/world.ts';

/** One leader of a cluster, and its term. */
export interface Led {
  readonly leader: string;
  readonly term: string;
}

export interface Comparison {
  readonly did: string;
  readonly lab: { readonly before: Led; readonly after: Led };
  readonly etcd: { readonly before: Led; readonly after: Led & { readonly afterMs: number } };
}

const electedWithinMs = 15_000;

const ledIn = ({ nodes }: Pick<Frame, 'nodes'>): Led | null => {
  const row = nodes.find((candidate) => candidate['state'] === 'leader');
  return row === undefined ? null : { leader: row['node'] ?? '', term: row['term'] ?? '' };
};

/** The first leader that the scenario kills, and the leader after it; `null` where it kills none. */
export function killIn(scenario: Scenario): Comparison['lab'] | null {
  const moments = play(scenario).frames.flatMap(({ moves }) => moves);
  let before: Led | null = null;
  for (const [k, { move, nodes }] of moments.entries()) {
    if (move.kind === 'event' && move.event.type === 'crash' && move.node === before?.leader) {
      const after = moments.slice(k).flatMap((moment) => ledIn(moment) ?? [])[0];
      return after === undefined ? null : { before, after };
    }
    before = ledIn({ nodes });
  }
  return null;
}

const told = ({ taskId, raftTerm }: Leader): Led => ({ leader: taskId, term: raftTerm });

/** @throws {RegentError} `REGENT_CHAOS` where no container leads, or none is elected in time */
export async function compareEtcd(world: World, lab: Comparison['lab'], withinMs = electedWithinMs): Promise<Comparison> {
  const scene = await setTheScene(world, () => 0);
  const members = [scene.leader, ...scene.followers].map(endpointOf);
  const elected = watchLeaders(world, scene.leadership, members);
  try {
    const killedMs = performance.now();
    const { did } = await faults['kill-leader'].inject(scene);
    await waitUntil(() => Promise.resolve(elected.leaders().length > 0), withinMs);
    const [next] = elected.leaders();
    if (next === undefined) {
      throw new RegentError('REGENT_CHAOS', `etcd elected no other leader within ${withinMs / 1_000} s of the kill`, {
        next: 'Run `./regent status`.',
      });
    }
    return { did, lab, etcd: { before: told(scene.leadership), after: { ...told(next), afterMs: Math.round(next.atMs - killedMs) } } };
  } finally {
    elected.stop();
  }
}

export function comparisonText({ did, lab, etcd }: Comparison): string {
  const led = ({ leader, term }: Led): string => `${leader} leads term ${term}`;
  return `The same in the running cluster: ${did}.\n\n${table([
    ['', 'lab', 'etcd'],
    ['before', led(lab.before), led(etcd.before)],
    ['after', led(lab.after), `${led(etcd.after)}, seen ${etcd.after.afterMs} ms after the kill`],
  ])}\n`;
}
