/** The timeline in an incident's row. */
import type { Seq } from '#inspector/feed-format.ts';
import { routeIn } from '../facts.ts';
import { hasDaemon, isHealthy } from '../health.ts';
import type { Trace } from '../incidents/trace.ts';

export interface Milestone {
  readonly what: 'fault' | 'inactive' | 'active' | 'lost' | 'stopped' | 'elected' | 'exposed' | 'whole';
  readonly atMs: number;
  readonly seq: Seq;
}

/** Lists the milestones in chronological order. The log has their exact time, and the batched facts supply those that it lacks. */
export function milestonesIn([baseline, ...observations]: Trace): readonly Milestone[] {
  const milestones: Milestone[] = [];
  // A new etcd cluster counts its terms from the start, so a higher term is not the test for an election.
  const terms = new Set([`${baseline.facts.leader?.taskId} ${baseline.facts.leader?.raftTerm}`]);
  let { epoch } = routeIn(baseline.facts);
  let isActive = true;
  for (const { seq, atMs, facts, line } of observations) {
    const add = (what: Milestone['what']): unknown => milestones.at(-1)?.what === what || milestones.push({ what, atMs, seq });
    const fields = (line?.fields ?? {}) as { taskId: string; term: string; epoch: number; cause?: string };
    if (line?.isFault === true) add('fault');
    if (/^container\.(lost|abandoned)$/.test(line?.code ?? '')) add((fields.cause ?? 'failure') === 'failure' ? 'lost' : 'stopped');
    if (line === undefined && hasDaemon(facts) !== isActive) {
      isActive = !isActive;
      add(isActive ? 'active' : 'inactive');
    }
    const leader = line?.code === 'leader.elected' ? { taskId: fields.taskId, raftTerm: fields.term } : facts.leader;
    if (leader !== null && !terms.has(`${leader.taskId} ${leader.raftTerm}`)) {
      terms.add(`${leader.taskId} ${leader.raftTerm}`);
      add('elected');
    }
    const route = line?.code === 'route.opened' ? { container: fields.taskId, epoch: fields.epoch } : routeIn(facts);
    if (route.container !== null && route.epoch > epoch) {
      epoch = route.epoch;
      add('exposed');
    }
    if (line === undefined && isHealthy(facts)) add('whole');
  }
  // A fault is logged after it was injected, and a killed daemon shows in the facts at once.
  return milestones.toSorted((a, b) => a.atMs - b.atMs || Number(b.what === 'fault') - Number(a.what === 'fault'));
}
