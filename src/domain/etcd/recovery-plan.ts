/**
 * Decides how etcd is recovered after a quorum loss. The advice of `status`, the dry run and the recovery itself all follow this plan.
 *
 * A member that has never had a leader does not count as a survivor. With the policy `ask`, an operator runs `recover` to replace it.
 */
import { mostAdvanced, type MemberStatus } from './leadership.ts';
import { canLose, isMajorityDead, type ListedMember } from './membership.ts';
import { whyConfirmationIsNeeded, type EtcdUsage, type OnQuorumLoss } from './quorum-recovery.ts';

/** What a member tells its peers. It does so even while it waits for a leader, and therefore serves no client. */
export interface PeerView {
  /** Whether it has ever had a leader. If not, it holds nothing but the snapshot that it started from. */
  readonly hasJoined: boolean;
  /** The members that it knows. */
  readonly members: readonly ListedMember[];
  readonly clusterId?: string | undefined;
}

/** What a container says of its member: a recovery from it is running or has failed, or else whether it has data. */
export type LocalState = 'recovering' | 'failed' | 'present' | 'absent';

/** The answers of one member. A field is absent if that question got none. */
export interface Sighting {
  readonly taskId: string;
  readonly status?: MemberStatus | undefined;
  readonly view?: PeerView | undefined;
  readonly local?: LocalState | undefined;
  readonly usage?: EtcdUsage | undefined;
}

/** The survivor that was last chosen, and the etcd cluster that it was to leave. The id is `null` if no member named it. */
export interface ChosenSurvivor {
  readonly taskId: string;
  readonly clusterId: string | null;
  /** Its Raft term in that cluster, if it reported one. */
  readonly raftTerm?: string;
}

/** The result of polling the members and the store. */
export interface RecoverySurvey {
  readonly hasQuorum: boolean;
  readonly sightings: readonly Sighting[];
  readonly chosen: ChosenSurvivor | null;
}

interface PossibleMember {
  readonly taskId: string;
  readonly hostname: string | null;
  readonly isMarkedGone: boolean;
  /** Set once Regent has given it up, and so will not start its etcd. */
  readonly isEvicting?: true;
  /** Set if its folder is not the share, and so lacks the record of etcd's use. */
  readonly lacksShare?: true;
}

/** What the daemon knows without polling. */
export interface Situation {
  /** The containers whose etcd was started, and which Mesos has not reported dead. */
  readonly members: readonly PossibleMember[];
  /** The last member list. A new daemon has none. */
  readonly listed: readonly ListedMember[];
  readonly policy: OnQuorumLoss;
}

/** An operator's confirmation. `taskId` names the survivor, or leaves the choice to the plan. */
export interface Confirmation {
  readonly taskId: string | null;
}

export type RecoveryStep =
  /** `leaves` is the survivor's cluster, unless that is a guess. It lets the container ignore a request that arrives too late. */
  | { readonly kind: 'force'; readonly survivor: ChosenSurvivor; readonly leaves: string | null }
  /** No voter is left. These members are killed, so that a new cluster can start from the newest snapshot. */
  | { readonly kind: 'discard'; readonly taskIds: readonly string[] }
  /** `wait`: a majority may exist. `confirm`: an operator must accept the loss. `refuse`: nothing can be recovered from at present. */
  | { readonly kind: 'wait' | 'confirm' | 'refuse'; readonly why: string };

export interface RecoveryPlan {
  /** The member from which a new cluster is forced, once that is allowed; `null` if there is none. */
  readonly survivor: string | null;
  /** The survivor's etcd revision, if it reports one. */
  readonly revision?: string;
  /** The hosts of the members that do not respond but may still run. The survivor's host is not among them. */
  readonly hostsToKeepOff: readonly string[];
  /** The members that may have writes which the survivor, or else the snapshot, lacks. The recovery gives them up. */
  readonly possiblyAhead: readonly string[];
  /** What Regent may do now. */
  readonly step: RecoveryStep;
}

/** @param confirmation `null` if only the policy can allow the recovery */
export function planRecovery(situation: Situation, survey: RecoverySurvey, confirmation: Confirmation | null = null): RecoveryPlan {
  const all = situation.members.map(({ taskId, lacksShare }): Sighting => {
    const sighting = survey.sightings.find((seen) => seen.taskId === taskId) ?? { taskId };
    return lacksShare && sighting.usage === 'unused' ? { ...sighting, usage: 'unknown' } : sighting;
  });
  const voters = all.filter((seen) => !isMissing(seen) && !isEmpty(seen) && !isLearner(seen, situation.listed));
  const named = confirmation?.taskId ?? null;
  const chosen = isObsolete(survey.chosen, all) ? null : survey.chosen;
  const source =
    named === null ? bestOf(eligible(voters, all, situation.listed, chosen), chosen) : voters.find(({ taskId }) => taskId === named);
  const hostOf = (seen?: Sighting): string | null => situation.members.find(({ taskId }) => taskId === seen?.taskId)?.hostname ?? null;
  const hosts = new Set(all.filter(isMissing).flatMap((seen) => hostOf(seen) ?? []));
  const step = (): RecoveryStep => {
    if (survey.hasQuorum || isSoleVoter(source) || isSoleVoter(holderOf(chosen, all))) return majorityResponds;
    const busy = all.find((seen) => seen !== source && seen.local === 'recovering' && hasBegun(seen));
    if (busy !== undefined) return refuse(`the recovery of ${busy.taskId} is unfinished; wait, or kill that container`);
    if (source !== undefined)
      return (confirmation === null && obstacleTo(source, all, situation, chosen)) || forceFrom(source, all, chosen);
    if (named !== null) return refuse(`${named} does not answer, or is not a voter`);
    // An evicted member has had its time to join. But one that is alone in its cluster was recovered, and has the data.
    const mayRun = all.filter((seen, k) => situation.members[k]?.isEvicting !== true || seen.view?.members.length === 1);
    if (mayRun.some((seen) => mayElect(seen, mayRun, situation.listed))) return refuse('the remaining members may still elect a leader');
    const unknown = situation.members.filter(({ isMarkedGone }, k) => isMissing(all[k]) && (confirmation === null || !isMarkedGone));
    if (unknown.length > 0)
      return refuse(
        `no voting member responds; if the hosts of ${idsOf(unknown).join(', ')} are permanently off, mark their agents gone; ` +
          'if they are running, kill those containers',
      );
    const learner = all.find((seen) => !isEmpty(seen));
    const needsPolicy = confirmation === null && (learner !== undefined || situation.policy === 'ask');
    const why = needsPolicy ? whyConfirmationIsNeeded(situation.policy, learner?.usage ?? 'unknown') : null;
    if (why !== null) return { kind: 'confirm', why };
    const canElect = confirmation === null && all.some((seen) => seen.view !== undefined && mayElect(seen, all, situation.listed));
    return { kind: 'discard', taskIds: killsPerSurvey(idsOf(all.filter((seen) => !isMissing(seen))), canElect) };
  };
  return {
    survivor: source?.taskId ?? null,
    ...(source?.status?.revision !== undefined && { revision: source.status.revision }),
    hostsToKeepOff: [...hosts].filter((host) => host !== hostOf(source)).toSorted(),
    possiblyAhead: idsOf(all.filter((seen) => seen !== source && !isEmpty(seen) && !isBehind(seen, source))),
    step: step(),
  };
}

export const majorityResponds: RecoveryStep = { kind: 'wait', why: 'a majority of the members responds' };
const refuse = (why: string): RecoveryStep => ({ kind: 'refuse', why });
const idsOf = (members: readonly { readonly taskId: string }[]): readonly string[] => members.map(({ taskId }) => taskId);
const isAmong = (members: readonly ListedMember[], taskId: string | undefined): boolean => members.some(({ name }) => name === taskId);
const clusterOf = ({ status, view }: Sighting): string | null => status?.clusterId ?? view?.clusterId ?? null;
const holderOf = (chosen: ChosenSurvivor | null, all: readonly Sighting[]): Sighting | undefined =>
  all.find(({ taskId }) => taskId === chosen?.taskId);
const isMissing = (seen?: Sighting): boolean => (seen?.status ?? seen?.view ?? seen?.local) === undefined;
/** Whether a recovery has stopped this member. One that serves clients again has completed it. */
const hasBegun = ({ status, local }: Sighting): boolean => status === undefined && (local === 'recovering' || local === 'failed');

/** Whether it responds, and is a majority by itself, as after a recovery. */
const isSoleVoter = (seen?: Sighting): boolean => seen?.status !== undefined && canLose(seen.view?.members ?? [], [seen.taskId], []);

/** Whether it is the one whose recovery is under way. Release 0.7.0 stored no survivor. */
const isContinued = (seen: Sighting, chosen: ChosenSurvivor | null): boolean =>
  hasBegun(seen) && (chosen === null || chosen.taskId === seen.taskId);

/** A source whose etcd is down names no cluster. It leaves the one that was stored, or else that of the other members. */
function forceFrom(source: Sighting, all: readonly Sighting[], chosen: ChosenSurvivor | null): RecoveryStep {
  const stored = isContinued(source, chosen) ? chosen?.clusterId : null;
  // Near the end of a recovery, it already names the new cluster.
  const own = hasBegun(source) && source.view?.members.length === 1 ? null : clusterOf(source);
  const leaves = own ?? stored ?? null;
  const clusterId = leaves ?? all.flatMap((seen) => clusterOf(seen) ?? [])[0] ?? null;
  return {
    kind: 'force',
    survivor: { taskId: source.taskId, clusterId, ...(source.status && { raftTerm: source.status.raftTerm }) },
    leaves,
  };
}

/**
 * Whether the choice was never carried out, and its survivor has since taken part in an election of the same cluster. A higher index
 * proves nothing: a leader without a quorum still passes on what was committed earlier.
 */
function isObsolete(chosen: ChosenSurvivor | null, all: readonly Sighting[]): boolean {
  const status = holderOf(chosen, all)?.status;
  if (chosen?.raftTerm === undefined || status?.clusterId !== chosen.clusterId) return false;
  return BigInt(status.raftTerm) > BigInt(chosen.raftTerm);
}

/** Whether it is known to hold no write of a client. */
export function isEmpty(seen: Sighting): boolean {
  return seen.status === undefined && !hasBegun(seen) && (seen.view === undefined ? seen.local === 'absent' : !seen.view.hasJoined);
}

/**
 * The empty members that one survey allows Regent to kill. If they can still elect a leader, they may accept a write before the kill
 * arrives. Only one is killed then, so that the next survey finds that write in another.
 */
export function killsPerSurvey(taskIds: readonly string[], canElect: boolean): readonly string[] {
  return canElect ? taskIds.slice(0, 1) : taskIds;
}

function isLearner(seen: Sighting, listed: readonly ListedMember[]): boolean {
  const own = (seen.view?.members ?? listed).find(({ name }) => name === seen.taskId);
  return seen.status?.isLearner ?? (!hasBegun(seen) && own?.isLearner === true);
}

/** Whether it has not had a leader yet, but enough of its peers are left to elect one. */
function mayElect(seen: Sighting, all: readonly Sighting[], listed: readonly ListedMember[]): boolean {
  const peers = seen.view === undefined ? all.filter((other) => !isMissing(other)) : all.filter(({ view }) => view !== undefined);
  return isEmpty(seen) && canLose(seen.view?.members ?? listed, idsOf(peers), []);
}

/**
 * While the chosen survivor answers, no other member of the cluster that it was to leave is eligible. The command may still be on its way,
 * and a second one would split the cluster. After it, those members hold an abandoned history. The choice thus never has to be deleted.
 * If that survivor has died, the last member list tells the voters that joined it from the abandoned ones. A new daemon has no list, and
 * takes the word of a restarted voter; the others are compared by their revisions.
 */
function eligible(
  voters: readonly Sighting[],
  all: readonly Sighting[],
  listed: readonly ListedMember[],
  chosen: ChosenSurvivor | null,
): readonly Sighting[] {
  const holder = holderOf(chosen, all);
  const holds = holder !== undefined && (voters.includes(holder) || mayElect(holder, all, []));
  if (holds) return voters.filter((seen) => seen === holder || !isBoundBy(chosen, seen));
  const isCurrent = (seen: Sighting): boolean =>
    listed.length > 0
      ? isAmong(listed, seen.taskId)
      : seen.status === undefined && !isBoundBy(chosen, seen) && isAmong(seen.view?.members ?? [], chosen?.taskId);
  return voters.some(isCurrent) ? voters.filter((seen) => isCurrent(seen) || !isBoundBy(chosen, seen)) : voters;
}

/** A member that does not name its cluster may belong to the chosen survivor's. */
const isBoundBy = (chosen: ChosenSurvivor | null, seen: Sighting): boolean => [null, chosen?.clusterId].includes(clusterOf(seen));

/** A recovery that has begun goes first. A restarted voter reports no log position, and one whose etcd is down not even its role. */
function bestOf(voters: readonly Sighting[], chosen: ChosenSurvivor | null): Sighting | undefined {
  const responding = voters.flatMap(({ status }) => status ?? []);
  // Raft indexes are comparable only within one cluster. A recovery raises the revision, so the newest cluster has the highest.
  const [newest] = responding.toSorted((a, b) => Number(BigInt(b.revision ?? 0) - BigInt(a.revision ?? 0)));
  const best = mostAdvanced(responding.filter(({ clusterId }) => clusterId === newest?.clusterId));
  const known = voters.find(({ taskId }) => taskId === best?.taskId);
  return voters.find((seen) => isContinued(seen, chosen)) ?? known ?? voters.find(({ view }) => view !== undefined) ?? voters[0];
}

/** Whether the source is known to have everything that this member has. */
function isBehind({ status }: Sighting, source: Sighting | undefined): boolean {
  if (status === undefined || source?.status === undefined || status.clusterId !== source.status.clusterId) return false;
  return BigInt(status.raftIndex ?? 0) <= BigInt(source.status.raftIndex ?? 0);
}

/** Whether the last survivor has died, and it is unknown which of two members joined it: one of them reports no revision. */
function mayBeAbandoned(source: Sighting, all: readonly Sighting[], chosen: ChosenSurvivor | null): boolean {
  if (chosen === null || all.some(({ taskId }) => taskId === chosen.taskId)) return false;
  const isOfLeftCluster = (seen: Sighting): boolean => clusterOf(seen) === chosen.clusterId;
  const rivals = all.filter((seen) => !isMissing(seen) && !isEmpty(seen) && isOfLeftCluster(seen) !== isOfLeftCluster(source));
  return rivals.some((seen) => seen.status === undefined || source.status === undefined);
}

/** Why a new cluster may not be forced from the source without an operator; `null` if it may. */
function obstacleTo(
  source: Sighting,
  all: readonly Sighting[],
  { listed, policy }: Situation,
  chosen: ChosenSurvivor | null,
): RecoveryStep | null {
  const isChosenMissing = all.some((seen) => seen.taskId === chosen?.taskId && isMissing(seen));
  if (isChosenMissing && isBoundBy(chosen, source))
    return { kind: 'confirm', why: `a new cluster may already have been forced from ${chosen?.taskId}, which does not respond` };
  // That recovery was allowed when it began.
  if (isContinued(source, chosen)) return null;
  if (listed.length === 0 && mayBeAbandoned(source, all, chosen))
    return { kind: 'confirm', why: 'the remaining members may belong to different etcd clusters, and their data cannot be compared' };
  if (!isMajorityDead(source.view?.members ?? listed, idsOf(all)))
    return { kind: 'wait', why: 'a majority of the members may still be running' };
  // The stored choice may be left from an attempt that was abandoned long ago.
  const isOfItsCluster = (seen: Sighting): boolean =>
    clusterOf(source) === null ? isAmong(source.view?.members ?? listed, seen.taskId) : clusterOf(seen) === clusterOf(source);
  const later = all.find((seen) => seen.status?.isLearner === false && isOfItsCluster(seen) && !isBehind(seen, source));
  if (later !== undefined && (source.status !== undefined || source === holderOf(chosen, all)))
    return { kind: 'confirm', why: `${source.taskId} was chosen earlier, but ${later.taskId} may have later writes` };
  const why = whyConfirmationIsNeeded(policy, source.usage ?? 'unknown');
  return why === null ? null : { kind: 'confirm', why };
}
