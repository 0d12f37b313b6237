/** Turns an incident into about ten steps. Each is a moment of the feed, with one sentence. */
import type { DecisionEvent } from '#inspector/feed-format.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { taskIdsIn } from '../../domain/containers/container-labels.ts';
import { describeFault } from '../../domain/monitoring/incidents.ts';
import type { ClusterFacts } from '../facts.ts';
import { injectedCode, isRecoveryCode, type SeenFault } from '../incidents/derive.ts';
import { clusterAt } from './cluster-at.ts';
import { troublesIn } from './headline.ts';
import { gapsOf, isRetained, positionBefore, type Incident } from './incidents.ts';
import { failoverPassagesOf, passagesOf, stages, type ContainerPassage, type FailoverStage, type Passage } from './life-cycle.ts';
import { sayDowntime, sayNamed, withoutIds } from './names.ts';

export interface WalkStep {
  readonly position: number;
  readonly atMs: number;
  readonly sentence: string;
  /** How long it really took; `null` if it has not ended, or has no duration. */
  readonly tookMs: number | null;
  /** Whether `atMs` is the step's end instead of its start. */
  readonly isAtEnd?: boolean;
}

/** A container that takes part. */
export interface Participant {
  readonly taskId: string;
  readonly role: string;
  /** Its hostname before the incident, and its agent. */
  readonly name: string;
  /** The same at its last stage. */
  readonly lastName: string;
  /** From the one that held before the incident. */
  readonly passages: readonly ContainerPassage[];
}

export interface Walkthrough {
  readonly steps: readonly WalkStep[];
  readonly participants: readonly Participant[];
  readonly failover: readonly Passage<FailoverStage>[];
  /** The leader at the end, under its name at that time. */
  readonly leader: string;
  /** Its hostname before the incident, if that was another. */
  readonly formerHostname: string | undefined;
}

/** The part of the feed that an incident covers, and the facts at both ends. */
interface Range {
  readonly store: Store;
  readonly incident: Incident;
  readonly from: number;
  readonly until: number;
  readonly before: ClusterFacts;
  readonly after: ClusterFacts;
  readonly lines: readonly { readonly position: number; readonly line: DecisionEvent }[];
}

const byRecovery = { cause: 'recovery', why: 'its own recovery of etcd has left this member out' } as const;
const roles = ['Leader', 'Old leader', 'Interim leader', 'New leader', 'Follower', 'New container'];
const between = (fromMs: number, toMs: number | null | undefined): number | null => (toMs == null ? null : toMs - fromMs);

/** Returns `null` if the feed no longer has the incident's beginning. */
export function walkthroughOf(store: Store, incident: Incident): Walkthrough | null {
  const from = positionBefore(store, incident);
  const failover = failoverPassagesOf(store, from, store.positionAt(incident.endMs ?? Infinity));
  // The facts show an open route just before the failover statechart does, and the last step needs a position of its own.
  const end = Math.max(store.positionOf(incident.steps.at(-1)?.seq ?? store.seq), (failover.at(-1)?.position ?? from) + 1);
  const until = incident.endMs === null ? store.last : Math.min(end, store.last);
  const [before, after] = [clusterAt(store, from), clusterAt(store, until)];
  if (before === null || after === null || !isRetained(store, incident)) return null;
  const lines = storyOf(store).flatMap(({ position, line }) =>
    position > from && position < until && line.type === '@inspector.decision' ? { position, line } : [],
  );
  const range = { store, incident, from, until, before, after, lines };
  const participants = participantsOf(range);
  const all = [
    ...participants.flatMap((each) => containerSteps(range, each)),
    ...failoverSteps(range, failover),
    ...troubleSteps(range, failover.length > 1),
    ...lines.flatMap(({ position, line }) => (isRecovery(line) ? stepOfLine(store, position, line) : [])),
  ].toSorted((a, b) => a.position - b.position);
  const leader = leaderIn(after) ?? 'no container';
  const uptime = gapsOf(store).length === 0 ? 'Jupyter kept serving' : 'no downtime was recorded';
  const times = incident.outages.length > 1 ? `, in ${incident.outages.length} outages` : '';
  const downtime = incident.downtimeMs === 0 ? uptime : `Jupyter was down for ${sayDowntime(incident)}${times}`;
  const first = `At first, ${leaderIn(before) ?? 'no container'} leads etcd and hosts Jupyter.`;
  const last = `The cluster is healthy again: ${leader} leads, and ${downtime}.`;
  // A retry repeats its sentence, but so does the next failover, and the next repair after a moment of health.
  const roundOf = ({ position, atMs }: WalkStep): number =>
    failover.filter((each) => each.stage === 'Serving again' && each.position < position).length +
    incident.steps.filter((each) => each.what === 'whole' && each.atMs < atMs).length;
  const isNoRetry = (step: WalkStep): boolean =>
    all.find((other) => other.sentence === step.sentence && roundOf(other) === roundOf(step)) === step;
  const steps = [
    { position: from, atMs: incident.startMs, sentence: first, tookMs: null },
    ...[...triggerSteps(range, all), ...all.filter(isNoRetry)].toSorted((a, b) => a.position - b.position),
    ...(incident.endMs === null ? [] : [{ position: until, atMs: incident.endMs, sentence: last, tookMs: null }]),
  ];
  const [former, current] = [before, after].map(({ displayNames }) => displayNames?.[after.leader?.taskId ?? '']);
  return {
    // Only one step can be selected at a position.
    steps: steps.filter((step, index) => step.position !== steps[index + 1]?.position),
    participants,
    failover,
    leader,
    formerHostname: former === current ? undefined : former,
  };
}

function nameIn({ displayNames = {}, agents }: ClusterFacts, taskId: string, agentId: string | null, later?: ClusterFacts): string {
  const agent = (later?.agents[agentId ?? ''] ?? agents[agentId ?? ''])?.hostname ?? 'unknown agent';
  return `${displayNames[taskId] ?? 'a new container'} (${agent})`;
}

/** The facts at a position or, if this container already leads in them, the last ones in which it did not. */
function factsBefore(store: Store, position: number, leader: string | null, fallback: ClusterFacts): ClusterFacts {
  for (const [at] of store.facts.backwards(position)) {
    const facts = clusterAt(store, at);
    if (facts !== null && facts.leader?.taskId !== leader) return facts;
  }
  return fallback;
}

function leaderIn(facts: ClusterFacts): string | undefined {
  const leader = Object.values(facts.containers).find(({ taskId }) => taskId === facts.leader?.taskId);
  return leader && nameIn(facts, leader.taskId, leader.agentId);
}

function participantsOf({ store, from, until, before, after, lines }: Range): Participant[] {
  const [oldLeader, newLeader = oldLeader] = [before.leader?.taskId, after.leader?.taskId];
  const slots = Array.from({ length: Math.max(before.size, after.size) }, (_, slot) => slot);
  // Regent replaces the members that its own recovery has left out. They have not failed.
  const recoveredAt = lines.find(({ line }) => isRecoveryCode(line.code))?.position ?? Infinity;
  const leftOut = lines.flatMap(({ position, line }) =>
    position > recoveredAt && line.code === 'member.replacing' ? taskIdsIn(line.sentence) : [],
  );
  const byTask = Map.groupBy(
    slots.flatMap((slot) => {
      const all = passagesOf(store, slot, until).map((each) => (leftOut.includes(each.taskId) ? { ...each, ...byRecovery } : each));
      return all.filter((_, index) => (all[index + 1]?.position ?? Infinity) > from);
    }),
    ({ taskId }) => taskId,
  );
  const roleOf = (taskId: string, passages: readonly ContainerPassage[]): string => {
    if (taskId === oldLeader) return taskId === newLeader ? 'Leader' : 'Old leader';
    if (taskId === newLeader) return 'New leader';
    if (passages.some(({ stage, position }) => stage === 'Leader' && position > from)) return 'Interim leader';
    return Object.values(before.containers).some((each) => each.taskId === taskId) ? 'Follower' : 'New container';
  };
  return [...byTask]
    .map(([taskId, passages]) => ({
      taskId,
      passages,
      role: roleOf(taskId, passages),
      name: nameIn(before, taskId, passages[0]?.agentId ?? null, after),
      lastName: nameIn(clusterAt(store, passages.at(-1)?.position ?? until) ?? after, taskId, passages[0]?.agentId ?? null, after),
    }))
    .filter(({ role, passages }) => role !== 'Follower' || passages.length > 1)
    .toSorted((a, b) => roles.indexOf(a.role) - roles.indexOf(b.role));
}

function containerSteps({ store, incident, from, before, after }: Range, { taskId, role, passages }: Participant): WalkStep[] {
  return passages.flatMap(({ stage, path, position, atMs, endMs, why, cause, agentId }, index): WalkStep[] => {
    const isNew = stages.indexOf(stage) < stages.indexOf('Follower');
    const name = nameIn(isNew ? before : factsBefore(store, position, stage === 'Leader' ? taskId : null, before), taskId, agentId, after);
    const step = (sentence: string, tookMs = between(atMs, endMs), isAtEnd = false): WalkStep[] =>
      position <= from ? [] : [{ position, atMs, sentence, tookMs, isAtEnd }];
    const previous = passages[index - 1]?.stage;
    if (stage === 'Launching') return step(`Mesos launches ${name}.`);
    if (stage === 'Joining etcd') {
      const atOnce = clusterAt(store, position)?.displayNames?.[taskId];
      const hostname = atOnce ?? after.displayNames?.[taskId];
      const takes = atOnce === undefined ? 'later takes' : 'takes';
      const naming = hostname === undefined || hostname === before.displayNames?.[taskId] ? '' : `, and ${takes} the hostname ${hostname}`;
      return step(`${name.replace(/^a /, 'The ')} joins etcd${naming}.`);
    }
    if (stage === 'Follower' && previous === 'Lost') return step(`Mesos reaches ${name} again.`, null);
    if (stage === 'Leader' && previous !== 'Hosting Jupyter' && name !== `${before.name}-0${name.slice(name.indexOf(' ('))}`) {
      const sinceMs = incident.outages.findLast(({ cause }) => cause.atMs <= atMs)?.cause.atMs ?? incident.startMs;
      return step(`etcd elects ${name} as its leader, which takes the hostname ${before.name}-0.`, atMs - sinceMs, true);
    }
    if (stage !== 'Lost') return [];
    // Its successor may already have the same hostname, and the same agent.
    const gone = /^(Old|Interim) leader$/.test(role) ? `the ${role.toLowerCase()} ${name}` : name;
    if (path === 'lost' && cause === 'failure')
      return step(`Mesos reports that ${gone} has died, so Regent asks for a replacement.`, between(atMs, passages[index + 1]?.endMs));
    if (path.startsWith('unreachable')) return step(`Mesos cannot reach ${name}.`);
    const reason = withoutIds(store, position, sayNamed(store, { seq: store.entries.at(position)?.seq ?? 0, sentence: why }));
    return step(`Regent ${cause === 'failure' ? 'evicts' : 'stops'} ${gone}: ${reason}.`);
  });
}

const failoverSentences: Readonly<Partial<Record<FailoverStage, string>>> = {
  'Closing route': 'Regent closes the route to Jupyter, so the gateways hold new requests.',
  'Fencing old Jupyter': 'Regent makes sure that the old Jupyter has stopped, so that two never run at once.',
  'Starting Jupyter': 'Jupyter starts on the leader.',
};

function failoverSteps({ store, from }: Range, passages: readonly Passage<FailoverStage>[]): WalkStep[] {
  return passages.flatMap(({ stage, position, atMs, endMs }, index) => {
    const sentence = failoverSentences[stage];
    if (position <= from) return [];
    if (sentence !== undefined) return { position, atMs, sentence, tookMs: between(atMs, endMs) };
    if (stage !== 'Serving again') return [];
    const facts = clusterAt(store, position);
    const served = `The route opens, and ${(facts && leaderIn(facts)) ?? 'the leader'} serves Jupyter at the same URL.`;
    return { position, atMs, sentence: served, tookMs: atMs - (passages[index - 1]?.atMs ?? atMs), isAtEnd: true };
  });
}

/** A step for each trouble in the headline. A failover's own steps replace its symptoms. */
function troubleSteps({ store, from, until }: Range, hasFailover: boolean): WalkStep[] {
  const history: { position: number; atMs: number; titles: readonly string[] }[] = [];
  for (const [position] of store.facts.backwards(until)) {
    const facts = clusterAt(store, position);
    if (position <= from || facts === null) break;
    const titles = troublesIn(facts).filter((title) => !hasFailover || !/unresponsive|^Jupyter/.test(title));
    history.unshift({ position, atMs: store.entries.at(position)?.atMs ?? 0, titles });
  }
  return history.flatMap(({ position, atMs, titles }, index) => {
    const title = titles.find((each) => history[index - 1]?.titles.includes(each) !== true);
    if (title === undefined) return [];
    const endMs = history.slice(index).find((later) => !later.titles.includes(title))?.atMs;
    return endMs === atMs ? [] : { position, atMs, sentence: `${withoutIds(store, position, title)}.`, tookMs: between(atMs, endMs) };
  });
}

const isRecovery = ({ code }: DecisionEvent): boolean => isRecoveryCode(code) || code === 'etcd.all_members_lost';

/** Hostnames and etcd keep their case. */
const asSentence = (text: string): string => `${text.replace(/^(?!etcd )[a-z](?=[a-z]* )/, (first) => first.toUpperCase())}.`;

function stepOfLine(store: Store, position: number, line: DecisionEvent): WalkStep {
  return { position, atMs: line.atMs, sentence: asSentence(withoutIds(store, position, sayNamed(store, line))), tookMs: null };
}

/** Each injected fault and each reason for a switchover, or else the first fault, if no other step reports it. */
function triggerSteps({ store, incident, lines }: Range, others: readonly WalkStep[]): WalkStep[] {
  const stepOf = (fault: SeenFault): WalkStep => {
    const sentence = asSentence((fault.code === injectedCode ? 'A fault is injected: ' : '') + describeFault(fault));
    return { position: store.positionOf(fault.seq), atMs: fault.atMs, sentence, tookMs: null };
  };
  const steps = incident.faults.filter(({ code }) => code === injectedCode || code === 'leader.transferring').map(stepOf);
  const first = lines.find(({ line }) => line.seq === incident.faults[0]?.seq && !/^container.(lost|evicting)$/.test(line.code ?? ''));
  if (steps.length === 0 && first !== undefined && first.position < (others[0]?.position ?? Infinity))
    steps.push(stepOfLine(store, first.position, first.line));
  // A brief disturbance shows only in the facts.
  return (steps.length + others.length > 0 ? steps : incident.faults.map(stepOf)).map((step, index) => {
    // A killed daemon shows in the facts before its fault is logged.
    const effect = others.find(({ atMs, sentence }, k) =>
      index === 0
        ? k === 0 && step.atMs <= atMs
        : atMs === step.atMs && step.sentence.includes('daemon') && sentence.startsWith('No daemon'),
    );
    const position = Math.min(step.position, (effect?.position ?? Infinity) - 1);
    return { ...step, position, tookMs: between(step.atMs, others.find((next) => next.position > position)?.atMs ?? incident.endMs) };
  });
}
