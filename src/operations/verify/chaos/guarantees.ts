/** Guarantees about hostnames and requests during the recovery from a fault. The acceptance conditions check only the final state. */
import { nameAt } from '../../../domain/containers/naming.ts';
import type { Hostnames } from './hostnames.ts';

/** The effect of a fault, in terms of task ids. */
export type FaultEffect =
  | { readonly kind: 'followerDied' | 'leaderDied'; readonly taskId: string }
  | { readonly kind: 'leaderMoved'; readonly from: string; readonly to: string }
  /** The surviving members had no quorum. */
  | { readonly kind: 'majorityDied'; readonly taskIds: readonly string[] }
  /** A component outside the containers failed, which must not affect them. */
  | { readonly kind: 'partFailed'; readonly title: `F${number}`; readonly part: string };

export interface Recovery {
  readonly clusterName: string;
  readonly effect: FaultEffect;
  readonly before: Hostnames;
  /** `null` if the containers' hosts files differed at the end. */
  readonly after: Hostnames | null;
  /** Task ids of the leaders that etcd elected after the fault, in order. A re-elected leader appears again. */
  readonly leaders: readonly string[];
  /** One error message per failed request to the cluster's URL. */
  readonly failures: readonly string[];
  /** Task ids of the containers that the daemon stopped for a planned change, such as rebalancing onto an agent that has returned. */
  readonly moved?: readonly string[];
}

/** Returns one message per violated guarantee. */
export function violatedGuarantees({ clusterName, effect, before, after, leaders, failures, moved = [] }: Recovery): readonly string[] {
  const violations: string[] = [];
  const title =
    effect.kind === 'partFailed'
      ? effect.title
      : { followerDied: 'F1', leaderDied: 'F2', leaderMoved: 'F3', majorityDied: 'F10' }[effect.kind];
  const unnoticed = effect.kind === 'partFailed' ? `${effect.part} failed` : effect.kind === 'followerDied' ? 'a follower died' : null;
  if (unnoticed !== null && failures.length > 0) {
    violations.push(`${title}: ${failures.length} requests failed though only ${unnoticed}: ${[...new Set(failures)].join('; ')}`);
  }
  if (after === null) return [...violations, `${title}: the hosts tables of the containers differ`];
  if (effect.kind === 'majorityDied') {
    const dead = Object.entries(after).filter(([, taskId]) => effect.taskIds.includes(taskId));
    const leader = leaders.at(-1);
    const first = after[nameAt(clusterName, 0)];
    return [
      ...violations,
      ...dead.map(([name, taskId]) => `${title}: ${name} is ${taskId}, which is dead`),
      ...(leader === undefined || leader === first ? [] : [`${title}: ${nameAt(clusterName, 0)} is ${first}, while ${leader} leads`]),
    ];
  }
  // A move may have begun after the hostnames were read.
  const replaced = [...('taskId' in effect ? [effect.taskId] : []), ...moved.filter((taskId) => !Object.values(after).includes(taskId))];
  const expected = expectedNames(clusterName, effect, before, leaders);
  if (expected === null)
    return [...violations, `${title}: etcd elected ${leaders.join(', then ')}, and the first of them had no name before`];
  for (const [name, expectedHolder] of Object.entries(expected)) {
    const holder = after[name] ?? 'no container';
    // The replacement's task id is unknown, so accept any task that did not exist before.
    const isReplaced = replaced.includes(expectedHolder);
    if (isReplaced ? !Object.values(before).includes(holder) : holder === expectedHolder) continue;
    violations.push(`${title}: ${name} is ${holder}, not ${isReplaced ? 'the replacement of ' : ''}${expectedHolder}`);
  }
  return violations;
}

/** Counts the elections that the fault did not require. Ignores a victim of a majority kill that is elected just before it dies. */
export function unexpectedElections(effect: FaultEffect, leaders: readonly string[]): number {
  const required = effect.kind === 'followerDied' || effect.kind === 'partFailed' ? 0 : 1;
  const lasting = effect.kind === 'majorityDied' ? leaders.filter((leader) => !effect.taskIds.includes(leader)) : leaders;
  return Math.max(0, lasting.length - required);
}

/**
 * Computes the expected hostnames: each new leader swaps names with the previous one, and a dead container stands for its
 * replacement. Returns `null` if the observed elections are impossible, as when a dead leader's first successor did not exist before.
 */
function expectedNames(
  clusterName: string,
  effect: Exclude<FaultEffect, { kind: 'majorityDied' }>,
  before: Hostnames,
  leaders: readonly string[],
): Hostnames | null {
  const dead = 'taskId' in effect ? effect.taskId : null;
  const first = nameAt(clusterName, 0);
  // A re-elected leader keeps its hostname.
  const changes = leaders.filter((leader, k) => leader !== (leaders[k - 1] ?? before[first]));
  // etcd may elect any member, but a transfer determines the next leader, and a dead leader's successor must already have existed.
  const elected = effect.kind === 'leaderMoved' && changes.length === 0 ? [effect.to] : changes;
  const [successor] = elected;
  if (effect.kind === 'leaderDied' && (successor === undefined || successor === dead || !Object.values(before).includes(successor)))
    return null;
  let names: Hostnames = before;
  for (const leader of elected) {
    // A leader without a hostname is the replacement, which holds the dead container's name.
    const place = Object.keys(names).find((name) => names[name] === leader) ?? Object.keys(names).find((name) => names[name] === dead);
    if (place === undefined) return null;
    names = { ...names, [place]: names[first] ?? '', [first]: names[place] ?? '' };
  }
  return names;
}
