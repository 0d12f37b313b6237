/**
 * Finds the cause of a log line that a person would name: an earlier line, or a report from outside the daemon. The event that the
 * statechart was processing is rarely that, because it is mostly the end of an effect.
 */
import type { DecisionEvent, FeedEvent } from '#inspector/feed-format.ts';
import { isRecord } from '#inspector/is-record.ts';
import type { Cause } from '#inspector/web/model/cause.ts';
import type { Store } from '#inspector/web/model/store.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { taskIdsIn } from '../../domain/containers/container-labels.ts';
import type { EventCode } from '../../domain/events/catalog.ts';
import { fromLegacySentence } from '../../domain/events/legacy.ts';
import { clusterAt } from './cluster-at.ts';
import { sayNamed } from './names.ts';

/** A log line, and the lines before it, newest first. */
interface Story {
  readonly store: Store;
  readonly line: DecisionEvent;
  readonly earlier: readonly DecisionEvent[];
}

/** `fault` stands for a fault that was injected into a simulation. */
type Kind = EventCode | 'fault';
type Found = DecisionEvent | Cause | undefined;

/** The most earlier lines that are searched. */
const lookBack = 200;
/** A fault explains nothing that happens later than this after its end. */
const faultWindowMs = 10_000;
/** The poll after an election has timed out within this time. */
const silenceWindowMs = 1_500;

/** Returns a log line's event code, or `fault`. Lines of the first two releases have no code. */
const kindOf = ({ isFault, code, sentence }: DecisionEvent): string =>
  isFault === true ? 'fault' : (code ?? fromLegacySentence(sentence).code);
const fieldOf = ({ fields }: DecisionEvent, name: string): unknown => (isRecord(fields) ? fields[name] : undefined);
/** The container that a line is about. */
const subjectOf = ({ sentence }: DecisionEvent): string | undefined => taskIdsIn(sentence)[0];

function latest(
  { line, earlier }: Story,
  kinds: readonly Kind[],
  isWanted: (other: DecisionEvent) => boolean = () => true,
): DecisionEvent | undefined {
  const isOver = ({ isFault, atMs, forMs = 0 }: DecisionEvent): boolean => isFault === true && line.atMs > atMs + forMs + faultWindowMs;
  return earlier.find((other) => kinds.some((kind) => kind === kindOf(other)) && !isOver(other) && isWanted(other));
}

function latestAbout(story: Story, kinds: readonly Kind[], taskId = subjectOf(story.line)): DecisionEvent | undefined {
  const mentions = (other: DecisionEvent): boolean =>
    other.isFault === true || other.code === 'agent.lost' ? taskIdsIn(other.sentence).includes(taskId ?? '') : subjectOf(other) === taskId;
  return taskId === undefined ? undefined : latest(story, kinds, mentions);
}

/** Drops the lines up to the latest one of a kind, which belong to an earlier incident. */
function since(story: Story, kind: Kind): Story {
  const end = story.earlier.findIndex((other) => kindOf(other) === kind);
  return end < 0 ? story : { ...story, earlier: story.earlier.slice(0, end) };
}

const departures: readonly Kind[] = ['container.lost', 'container.evicting', 'container.unreachable', 'container.abandoned'];
const plans: Readonly<Record<string, readonly Kind[]>> = {
  drain: ['agent.draining'],
  maintenance: ['agent.maintenance'],
  rollout: ['rollout.started', 'rollout.failed'],
  scale_down: ['cluster.scaling'],
};

function ofLaunch(story: Story, launch = story.line): Found {
  const replaces = fieldOf(launch, 'replaces');
  if (typeof replaces === 'string') return latestAbout(story, [...departures, 'container.launch_failed'], replaces);
  return latest(story, ['cluster.scaling'], ({ seq }) => seq < launch.seq);
}

/** Finds the cause of a container's joining, which is that of its launch. */
function ofJoining(story: Story): Found {
  const launch = latestAbout(story, ['container.launching']);
  return launch === undefined ? undefined : ofLaunch(story, launch);
}

function ofRemoval(story: Story): Found {
  const plan = plans[String(fieldOf(story.line, 'cause'))];
  if (plan !== undefined) return latest(story, plan);
  return latestAbout(story, ['member.replacing', 'container.unreachable']) ?? latestAbout(story, ['fault']);
}

function ofElection(story: Story): Found {
  const previous = latest(story, ['leader.elected']);
  // A new daemon logs the leader that it finds, although there was no election.
  if (previous?.sentence === story.line.sentence) return undefined;
  const term = since(story, 'leader.elected');
  const deposed = previous === undefined ? leaderBefore(story) : subjectOf(previous);
  if (deposed === subjectOf(story.line)) return latest(term, ['quorum.forced', 'quorum.recovered']);
  const transfer = latest(since(term, 'leader.transfer_failed'), ['leader.transferring', 'jupyter.relocating']);
  return (
    latest(term, ['quorum.forced', 'quorum.recovered', 'etcd.bootstrapping']) ??
    (deposed === undefined ? undefined : (latestAbout(term, ['leader.died'], deposed) ?? latestAbout(term, departures, deposed))) ??
    transfer ??
    latestAbout(term, ['fault']) ??
    (deposed === undefined ? undefined : (latestAbout(term, ['fault'], deposed) ?? ofSilence(story, deposed)))
  );
}

/** The leader in the facts before an election, for a log that starts after that leader's own election. */
function leaderBefore({ store, line }: Story): string | undefined {
  for (const [position] of store.facts.backwards(store.positionOf(line.seq))) {
    const leader = clusterAt(store, position)?.leader;
    if (leader != null) return leader.taskId;
  }
  return undefined;
}

/**
 * Returns the old leader as an election's cause if it stopped responding. No line reports a frozen or partitioned leader before the
 * election. The poll that finds the new leader does not wait for the old one, so only the following polls tell a silent leader from one
 * that has handed over.
 */
function ofSilence({ store, line }: Story, taskId: string): Found {
  if (store.eventOf(line.seq) === undefined || store.atMs < line.atMs + silenceWindowMs) return undefined;
  const containers = Object.values(clusterAt(store, store.positionAt(line.atMs + silenceWindowMs))?.containers ?? {});
  if (containers.some((each) => each.taskId === taskId && each.etcd.healthy)) return undefined;
  const { seq = line.seq } = store.entries.at(store.positionAt(line.atMs + silenceWindowMs)) ?? {};
  return { seq, view: 'cluster', text: sayNamed(store, { seq: line.seq, sentence: `the leader ${taskId} stopped responding` }) };
}

function ofRoute(story: Story): Found {
  const outage = since(story, 'route.opened');
  return latestAbout(outage, ['leader.elected']) ?? latestAbout(outage, ['jupyter.down', 'jupyter.unresponsive', 'fault']);
}

const ofFault = (story: Story): Found => latestAbout(story, ['fault']);
const ofDeparture = (story: Story): Found => latestAbout(story, departures);
const ofFailover = (story: Story): Found => latest(since(story, 'route.opened'), ['leader.elected']);
const ofQuorumLoss = (story: Story): Found => latest(since(story, 'leader.elected'), departures);

const rules: Readonly<Record<string, (story: Story) => Found>> = {
  'container.launching': ofLaunch,
  'container.evicting': ofRemoval,
  'container.unreachable': (story) => latestAbout(story, ['agent.lost']),
  'container.abandoned': ofDeparture,
  'container.lost': (story) => latestAbout(story, ['container.evicting']) ?? latestAbout(story, ['container.unreachable', 'fault']),
  'etcd.all_members_lost': (story) => latest(story, departures),
  'jupyter.down': ofFault,
  'jupyter.unresponsive': ofFault,
  'jupyter.stop_failed': ofFailover,
  'jupyter.lease_expired': ofFailover,
  'leader.died': ofFault,
  'leader.elected': ofElection,
  'member.adding': ofJoining,
  'member.starting': ofJoining,
  'member.promoting': ofJoining,
  'member.removing': ofDeparture,
  'mesos.orphan_killed': ofDeparture,
  'names.assigned': ofJoining,
  'names.swapped': (story) => latestAbout(story, ['leader.elected']),
  'quorum.lost': ofQuorumLoss,
  'quorum.confirmation_needed': ofQuorumLoss,
  'quorum.forced': ofQuorumLoss,
  'route.drain_cancelled': ofFailover,
  'route.opened': ofRoute,
} satisfies Partial<Record<EventCode, (story: Story) => Found>>;

/** The fields that these events have had in every release. */
type Report =
  | { readonly type: 'task.changed'; readonly news: { readonly taskId: string; readonly why: string } }
  | { readonly type: 'container.died'; readonly taskId: string; readonly service: string };

/** Describes an event that came from outside the daemon; `undefined` for any other. */
function describeReport(entry: FeedEvent): string | undefined {
  if (entry.type !== '@xstate.event') return undefined;
  const event = entry.event as unknown as Report;
  if (event.type === 'task.changed') return `Mesos reported on ${event.news.taskId}: ${event.news.why}`;
  if (event.type === 'container.died')
    return `the health check of ${event.taskId} found ${event.service === 'etcd' ? 'etcd' : 'Jupyter'} dead`;
  const { type } = entry.event;
  return entry.sourceId === undefined && !type.startsWith('xstate.') ? `an operator's command (${type})` : undefined;
}

/** Follows the chain of messages that led to a line, back to a report from outside. */
function ofReport({ store, line }: Story): Found {
  for (let entry = store.eventOf(line.causeSeq); entry?.type === '@xstate.event'; entry = store.eventOf(entry.causeSeq)) {
    const sentence = describeReport(entry);
    if (sentence !== undefined) return { seq: entry.seq, view: 'sequence', text: sayNamed(store, { seq: entry.seq, sentence }) };
  }
  return undefined;
}

/** Finds the cause of a log line. Returns `undefined` if no cause is known, or the line states it itself. */
export function causeInCluster(store: Store, line: DecisionEvent): Cause | undefined {
  const lines = storyOf(store);
  const end = lines.findLastIndex((other) => other.line.seq < line.seq) + 1;
  const earlier = lines
    .slice(Math.max(0, end - lookBack), end)
    .flatMap(({ line: other }) => (other.type === '@inspector.decision' ? [other] : []))
    .reverse();
  const story = { store, line, earlier };
  const found = rules[kindOf(line)]?.(story) ?? ofReport(story);
  return found === undefined || !('sentence' in found) ? found : { seq: found.seq, view: 'story', text: sayNamed(store, found) };
}
