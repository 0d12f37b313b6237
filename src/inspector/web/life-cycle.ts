/** Reduces the states of the container and failover statecharts to a few stages. */
import type { Store } from '#inspector/web/model/store.ts';
import { leafPaths } from '#inspector/web/model/values.ts';
import type { ContainerContext } from '../../machines/containers/container.context.ts';
import type { ContainerFacts } from '../facts.ts';
import { clusterAt } from './cluster-at.ts';
import { hasVote } from './headline.ts';

/** The states of each stage. A state that is not listed has the stage of its parent. */
const containerStates = {
  Offered: ['deciding', 'awaitingOffer', 'retryingOffer', 'offered'],
  Launching: ['launching', 'adopting', 'alive'],
  'Joining etcd': ['alive.joiningEtcd'],
  Follower: ['alive.member'],
  Leader: ['alive.member.leader'],
  'Hosting Jupyter': ['alive.member.leader.hostingJupyter', 'alive.member.leader.demoting'],
  Lost: ['lost', 'unreachable', 'evicting', 'abandoned', 'stoppingWithFramework'],
  Replacing: ['replacing', 'retryingCleanup', 'backingOff'],
};

/** The current id of each state, followed by those that a recording may have. The states in between continue the previous stage. */
const failoverStates = {
  Serving: ['serving', 'open'],
  'Closing route': ['closingRoute', 'closing'],
  'Fencing old Jupyter': ['fencingOldJupyter', 'ending', 'lettingGo'],
  'Starting Jupyter': ['startingJupyter', 'starting'],
  'Opening route': ['openingRoute', 'opening'],
  'Serving again': [],
};

export type Stage = keyof typeof containerStates;
export type FailoverStage = keyof typeof failoverStates;
export const stages = Object.keys(containerStates) as readonly Stage[];
export const failoverStages = Object.keys(failoverStates) as readonly FailoverStage[];

function lookUp<Name extends string>(states: Readonly<Record<Name, readonly string[]>>, path: string): Name | undefined {
  const stage = (Object.keys(states) as Name[]).find((name) => states[name].includes(path));
  return stage ?? (path.includes('.') ? lookUp(states, path.slice(0, path.lastIndexOf('.'))) : undefined);
}

export const stageOf = (path: string): Stage | undefined => lookUp(containerStates, path);

/** The stage of a container without a history. A member that a new daemon adopts keeps its role. */
export const stageIn = (container: ContainerFacts): Stage | undefined =>
  hasVote(container) ? roleOf(container) : stageOf(container.state);

const roleOf = ({ etcd, hostsJupyter }: ContainerFacts): Stage =>
  etcd.role !== 'leader' ? 'Follower' : hostsJupyter ? 'Hosting Jupyter' : 'Leader';

/** A period in one stage. */
export interface Passage<Name extends string = string> {
  readonly stage: Name;
  /** A transient state has the position before its macrostep, so that it can be selected as a moment. */
  readonly position: number;
  readonly atMs: number;
  /** `null` while it lasts. */
  endMs: number | null;
}

export interface ContainerPassage extends Passage<Stage>, Pick<ContainerContext, 'taskId' | 'agentId' | 'why'> {
  /** Only a playback knows of `recovery`. */
  readonly cause: ContainerContext['cause'] | 'recovery';
  /** The path of the state with which it began. */
  readonly path: string;
  /** The actor of the container's slot. */
  readonly actor: string;
  /** For `Replacing`: the position at which the replacement had joined etcd. */
  replacedAt?: number;
}

/** The states of all actors with this name, across daemon restarts, oldest first. */
function* visitsOf(store: Store, name: string, until: number) {
  for (const track of store.tracks.values()) {
    if (track.name !== name) continue;
    for (const { value, atMs, position, isTransient } of [...store.visits(track.id, until)].reverse()) {
      const context: unknown = store.stateAt(track.id, position)?.snapshot.context;
      yield { path: leafPaths(value)[0] ?? '', atMs, position: isTransient ? position - 1 : position, context, actor: track.id };
    }
  }
}

function append<Each extends Passage>(passages: Each[], next: Each): void {
  const last = passages.at(-1);
  // Replacing lasts until the replacement has joined etcd.
  if (last !== undefined && last.stage !== 'Replacing') last.endMs = next.atMs;
  passages.push(next);
}

/** The stages of a slot's successive containers up to a position, oldest first. */
export function passagesOf(store: Store, slot: number, until: number): readonly ContainerPassage[] {
  const passages: ContainerPassage[] = [];
  let rejoining: string | null = null;
  for (const visit of visitsOf(store, `container-${slot}`, until)) {
    const { taskId = '', agentId = null, why = '', cause = 'failure', etcdStarted } = (visit.context ?? {}) as Partial<ContainerContext>;
    const { path, atMs, position, actor } = visit;
    const stage = stageOf(path);
    const last = passages.at(-1);
    // A container without an agent does not exist yet.
    if (stage === undefined || agentId === null || path === 'deciding') continue;
    // A member that is adopted, or reachable again, passes through the states of a launch although it keeps running.
    if (stage === 'Launching' && etcdStarted === true) rejoining = taskId;
    const known = clusterAt(store, position)?.containers[slot];
    if (rejoining === taskId && stages.indexOf(stage) < stages.indexOf(known === undefined ? 'Follower' : roleOf(known))) continue;
    rejoining = null;
    if (last?.stage === stage && last.taskId === taskId) continue;
    if (stage === 'Follower')
      for (const each of passages) if (each.stage === 'Replacing' && each.endMs === null) [each.replacedAt, each.endMs] = [position, atMs];
    append(passages, { stage, path, actor, position, atMs, endMs: null, taskId, agentId, why, cause });
  }
  return passages;
}

/** The stages of the statechart that moves Jupyter, from the one that held at position `from`. */
export function failoverPassagesOf(store: Store, from: number, until: number): readonly Passage<FailoverStage>[] {
  const passages: Passage<FailoverStage>[] = [];
  for (const { path, atMs, position } of visitsOf(store, 'failover', until)) {
    const found = lookUp(failoverStates, path);
    if (found !== undefined && position <= from) passages.length = 0;
    // If a daemon dies before it has stored the closed route, its successor finds the old route, and opens none.
    const wasClosed = !['Serving', 'Closing route'].includes(passages.at(-1)?.stage ?? 'Serving');
    const stage = found === 'Serving' && wasClosed ? 'Serving again' : found;
    if (stage !== undefined && stage !== passages.at(-1)?.stage) append(passages, { stage, position, atMs, endMs: null });
  }
  return passages;
}

/** The stage at a position. A container that has been replaced has none. */
export function currentStage(passages: readonly (Passage & Pick<ContainerPassage, 'replacedAt'>)[], position: number): string | undefined {
  const last = passages.findLast((passage) => passage.position <= position);
  return (last?.replacedAt ?? Infinity) <= position ? undefined : last?.stage;
}

/** How long a lost container stays visible after its replacement has joined. */
const lossShownMs = 30_000;

/** The loss of this task's predecessor, unless it was repaired a while ago. */
export function recentLoss(passages: readonly ContainerPassage[], taskId: string, nowMs: number): ContainerPassage | undefined {
  const joinedMs = passages.find((each) => each.taskId === taskId && each.stage === 'Follower')?.atMs ?? nowMs;
  return nowMs - joinedMs < lossShownMs ? passages.findLast((each) => each.stage === 'Lost' && each.taskId !== taskId) : undefined;
}
