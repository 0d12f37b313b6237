/**
 * Decides how etcd is recovered after a quorum loss. The advice of `status`, the dry run and the recovery itself all follow this plan.
 *
 * The safety rule is that a recovery starts at most one new cluster, from the latest log that is left, and names what it may lose:
 *
 * 1. Nothing is forced or discarded while a majority responds, or while the recovery of another member is running.
 * 2. A new cluster is forced only from a voter. If another voter is known to have a later log, an operator must have confirmed that.
 * 3. Members are discarded only if no voter is left.
 * 4. Every other member that may have later writes is listed in `possiblyAhead`.
 */
import { canLose, isMajorityDead, type ListedMember } from './membership.ts';
import { whyConfirmationIsNeeded } from './quorum-recovery.ts';
import { classify, lagOf, type ChosenSurvivor, type Member, type RecoverySurvey, type Situation } from './recovery-survey.ts';

/** An operator's confirmation. `taskId` names the survivor, or leaves the choice to the plan. */
export interface Confirmation {
  readonly taskId: string | null;
  /** The plan that the operator was shown. The confirmation covers no other survivor, and no further loss. */
  readonly shown?: Pick<RecoveryPlan, 'survivor' | 'possiblyAhead'>;
}

export const confirmedIn = ({ taskId, shown }: Confirmation): string | null => taskId ?? shown?.survivor ?? null;

export type RecoveryStep =
  /** `leaves` is the survivor's cluster, unless that is a guess. It lets the container ignore a request that arrives too late. */
  | { readonly kind: 'force'; readonly survivor: ChosenSurvivor; readonly leaves: string | null }
  /** No voter is left. These members are killed, so that a new cluster can be bootstrapped. */
  | { readonly kind: 'discard'; readonly taskIds: readonly string[] }
  /** `wait`: a majority may exist. `confirm`: an operator must accept the loss. `refuse`: nothing can be recovered from at present. */
  | { readonly kind: 'wait' | 'confirm' | 'refuse'; readonly why: string };

export interface RecoveryPlan {
  /** The member from which a new cluster is forced, once that is allowed; `null` if there is none. */
  readonly survivor: string | null;
  /** The survivor's etcd revision, if it reports one. */
  readonly revision?: string;
  /** Says which disk lacks how much space, if the survivor's is too full for a recovery. */
  readonly fullDisk?: string;
  /** The hosts of the members that do not respond but may still run. The survivor's host is not among them. */
  readonly hostsToKeepOff: readonly string[];
  /** The members that may have writes which the survivor, or else the snapshot, lacks. The recovery gives them up. */
  readonly possiblyAhead: readonly string[];
  /** What Regent may do now. */
  readonly step: RecoveryStep;
}

interface Facts extends Situation, Omit<RecoverySurvey, 'sightings'> {
  readonly members: readonly Member[];
  /** The member that `chosen` names, unless it has died. */
  readonly chosenMember: Member | undefined;
  readonly confirmation: Confirmation | null;
}

/** @param confirmation `null` if only the policy can allow the recovery */
export function planRecovery(situation: Situation, survey: RecoverySurvey, confirmation: Confirmation | null = null): RecoveryPlan {
  const facts = gatherFacts(situation, survey, confirmation);
  const survivor = chooseSurvivor(facts);
  const outline = outlineLoss(facts, survivor);
  const step = findObstacle(facts, survivor, outline) ?? (survivor === undefined ? planDiscard(facts) : planForce(facts, survivor));
  const plan = { ...outline, step };
  assertSafetyRule(facts, plan);
  return plan;
}

export const majorityResponds: RecoveryStep = { kind: 'wait', why: 'a majority of the members responds' };
const refuse = (why: string): RecoveryStep => ({ kind: 'refuse', why });
const confirm = (why: string): RecoveryStep => ({ kind: 'confirm', why });
const idsOf = (members: readonly Member[]): readonly string[] => members.map(({ taskId }) => taskId);
const isAmong = (listed: readonly ListedMember[], taskId: string | undefined): boolean => listed.some(({ name }) => name === taskId);
/** A member that does not name its cluster may belong to the one that the chosen survivor was to leave. */
const isLeftBehind = ({ clusterId }: Member, chosen: ChosenSurvivor | null): boolean => [null, chosen?.clusterId].includes(clusterId);

/** A stored choice is obsolete once its member has seen a later election in the same cluster. A higher index needs no quorum. */
function gatherFacts(situation: Situation, survey: RecoverySurvey, confirmation: Confirmation | null): Facts {
  const { hasQuorum, sightings, chosen } = survey;
  const members = situation.members.map((member) => classify(member, sightings, situation.listed, chosen));
  const chosenMember = members.find(({ taskId }) => taskId === chosen?.taskId);
  const status = chosenMember?.status;
  const isObsolete =
    chosen?.raftTerm !== undefined && status?.clusterId === chosen.clusterId && BigInt(status.raftTerm) > BigInt(chosen.raftTerm);
  const choice = isObsolete ? { chosen: null, chosenMember: undefined } : { chosen, chosenMember };
  return { ...situation, ...choice, members, hasQuorum, confirmation };
}

/** Prefers the voter that the operator names, then one whose recovery has begun, and then the latest log of the newest cluster. */
function chooseSurvivor(facts: Facts): Member | undefined {
  const voters = facts.members.filter(({ role }) => role === 'voter');
  const named = facts.confirmation?.taskId ?? null;
  if (named !== null) return voters.find(({ taskId }) => taskId === named);
  const eligible = dropAbandoned(voters, facts);
  // Logs are comparable only within one cluster. A recovery raises the revision, so the newest cluster has the highest.
  const evidence = ({ status, view, log }: Member): number =>
    status ? 3 + Number(status.revision ?? 0) : 2 * Number(view !== undefined) + Number(log !== undefined) - 1;
  const ranked = eligible.toSorted((a, b) => evidence(b) - evidence(a));
  const newest = ranked.filter(({ clusterId }) => clusterId === ranked[0]?.clusterId);
  const latest = newest.find((member) => !newest.some((other) => lagOf(member, other) === 'behind'));
  return eligible.find(({ rebuild }) => rebuild === 'resumable') ?? latest ?? ranked[0];
}

/**
 * While the chosen survivor answers, no other member of the cluster that it was to leave is eligible: the command may still be on its way,
 * and a second one would split the cluster. If that survivor has died, the last member list tells the voters that joined it from the
 * abandoned ones. A new daemon has no list, and takes the word of a restarted voter.
 */
function dropAbandoned(voters: readonly Member[], { members, listed, chosen, chosenMember }: Facts): readonly Member[] {
  const isChoiceHeld = chosenMember !== undefined && (chosenMember.role === 'voter' || canStillElect(chosenMember, members, []));
  const isCurrent = (member: Member): boolean => {
    if (isChoiceHeld) return member === chosenMember;
    if (listed.length > 0) return isAmong(listed, member.taskId);
    return member.status === undefined && !isLeftBehind(member, chosen) && isAmong(member.view?.members ?? [], chosen?.taskId);
  };
  return isChoiceHeld || voters.some(isCurrent) ? voters.filter((member) => isCurrent(member) || !isLeftBehind(member, chosen)) : voters;
}

function outlineLoss({ members }: Facts, survivor: Member | undefined): Omit<RecoveryPlan, 'step'> {
  const { taskId = null, hostname = null, status, missingMib = 0 } = survivor ?? {};
  const hosts = new Set(members.flatMap((member) => (member.role === 'missing' ? (member.hostname ?? []) : [])));
  const others = members.filter((member) => member !== survivor && member.role !== 'empty');
  return {
    survivor: taskId,
    ...(status?.revision !== undefined && { revision: status.revision }),
    ...(missingMib > 0 && { fullDisk: `the disk of ${hostname ?? taskId} is full, and a recovery needs ${missingMib} MiB more` }),
    hostsToKeepOff: [...hosts].filter((host) => host !== hostname).toSorted(),
    possiblyAhead: idsOf(others.filter((other) => survivor === undefined || lagOf(survivor, other) !== 'none')),
  };
}

/** Finds what not even an operator can override. */
function findObstacle(facts: Facts, survivor: Member | undefined, outline: Omit<RecoveryPlan, 'step'>): RecoveryStep | null {
  const { taskId: named = null, shown = outline } = facts.confirmation ?? {};
  if (facts.hasQuorum || survivor?.isSoleVoter === true || facts.chosenMember?.isSoleVoter === true) return majorityResponds;
  const busy = facts.members.find((member) => member !== survivor && member.rebuild !== 'none' && member.local === 'recovering');
  if (busy !== undefined) return refuse(`the recovery of ${busy.taskId} is unfinished; wait, or kill that container`);
  if (named !== null && survivor === undefined) return refuse(`${named} does not answer, or is not a voter`);
  if (shown.survivor !== outline.survivor || outline.possiblyAhead.some((taskId) => !shown.possiblyAhead.includes(taskId)))
    return refuse('the plan has changed since it was shown, so nothing was done; run `./regent recover` to see the new one');
  return outline.fullDisk === undefined || survivor?.local === 'recovering' ? null : refuse(outline.fullDisk);
}

/** A survivor whose etcd is down may name no cluster. It then leaves the one that was stored, or else that of the other members. */
function planForce(facts: Facts, survivor: Member): RecoveryStep {
  const { taskId, status, view, rebuild } = survivor;
  // Near the end of a recovery, it already names the new cluster.
  const own = rebuild !== 'none' && view?.members.length === 1 ? null : survivor.clusterId;
  const leaves = own ?? (rebuild === 'resumable' ? facts.chosen?.clusterId : null) ?? null;
  const clusterId = leaves ?? facts.members.flatMap((member) => member.clusterId ?? [])[0] ?? null;
  const objection = facts.confirmation === null ? whyNotAutomatic(facts, survivor) : null;
  return objection ?? { kind: 'force', survivor: { taskId, clusterId, ...(status && { raftTerm: status.raftTerm }) }, leaves };
}

function whyNotAutomatic({ members, listed, policy, chosen, chosenMember }: Facts, survivor: Member): RecoveryStep | null {
  if (chosenMember?.role === 'missing' && isLeftBehind(survivor, chosen))
    return confirm(`a new cluster may already have been forced from ${chosenMember.taskId}, which does not respond`);
  // That recovery was allowed when it began.
  if (survivor.rebuild === 'resumable') return null;
  const others = members.filter((member) => member !== survivor && (member.role === 'voter' || member.role === 'learner'));
  const isIncomparable = (other: Member): boolean => other.clusterId !== survivor.clusterId && !(other.status && survivor.status);
  if (listed.length === 0 && chosen !== null && chosenMember === undefined && others.some(isIncomparable))
    return confirm('the remaining members may belong to different etcd clusters, and their data cannot be compared');
  const peers = survivor.view?.members ?? listed;
  if (!isMajorityDead(peers, idsOf(members))) return { kind: 'wait', why: 'a majority of the members may still be running' };
  // The stored choice may be left from an attempt that was abandoned long ago, so it must prove that it is not behind.
  const mayBeLater = (other: Member): boolean => {
    const isPeer = survivor.clusterId === null ? isAmong(peers, other.taskId) : other.clusterId === survivor.clusterId;
    const lag = lagOf(survivor, other);
    return lag === 'behind' || (lag === 'unknown' && survivor === chosenMember && isPeer && (other.status ?? other.log) !== undefined);
  };
  const later = others.find((other) => other.role === 'voter' && mayBeLater(other));
  if (later !== undefined) return confirm(`${survivor.taskId} was chosen earlier, but ${later.taskId} may have later writes`);
  // The next survey may read it.
  if (
    survivor.log === undefined &&
    others.some(
      (other) => other.role === 'voter' && other.log && lagOf(survivor, other) === 'unknown' && other.clusterId === survivor.clusterId,
    )
  )
    return confirm(`the log of ${survivor.taskId} cannot be read, and another member may have later writes`);
  const why = whyConfirmationIsNeeded(policy, survivor.usage ?? 'unknown');
  return why === null ? null : confirm(why);
}

function planDiscard({ members, listed, policy, confirmation }: Facts): RecoveryStep {
  if (members.some((member) => canStillElect(member, members, listed))) return refuse('the remaining members may still elect a leader');
  const unknown = members.filter(({ role, isMarkedGone }) => role === 'missing' && (confirmation === null || !isMarkedGone));
  if (unknown.length > 0)
    return refuse(
      `no voting member responds; if the hosts of ${idsOf(unknown).join(', ')} are permanently off, mark their agents gone; ` +
        'if they are running, kill those containers',
    );
  const taskIds = idsOf(members.filter(({ role }) => role !== 'missing'));
  if (confirmation !== null) return { kind: 'discard', taskIds };
  const learner = members.find(({ role }) => role === 'learner');
  const why = whyConfirmationIsNeeded(policy, learner === undefined ? 'unused' : (learner.usage ?? 'unknown'));
  const canElect = members.some((member) => member.view !== undefined && mayElect(member, members, listed));
  return why === null ? { kind: 'discard', taskIds: killsPerSurvey(taskIds, canElect) } : confirm(why);
}

/** Whether it has not had a leader yet, but enough of its peers are left to elect one. */
function mayElect({ role, view }: Member, members: readonly Member[], listed: readonly ListedMember[]): boolean {
  const peers = members.filter((peer) => (view === undefined ? peer.role !== 'missing' : peer.view !== undefined));
  return role === 'empty' && canLose(view?.members ?? listed, idsOf(peers), []);
}

/** An evicted member has had its time to join. But one that is alone in its cluster was recovered, and has the data. */
function canStillElect(member: Member, members: readonly Member[], listed: readonly ListedMember[]): boolean {
  const staying = members.filter(({ isEvicting, view }) => isEvicting !== true || view?.members.length === 1);
  return staying.includes(member) && mayElect(member, staying, listed);
}

/**
 * The empty members that one survey allows Regent to kill. If they can still elect a leader, they may accept a write before the kill
 * arrives. Only one is killed then, so that the next survey finds that write in another.
 */
export function killsPerSurvey(taskIds: readonly string[], canElect: boolean): readonly string[] {
  return canElect ? taskIds.slice(0, 1) : taskIds;
}

/** @throws {Error} if the plan breaks the rule at the top of this file, which is a bug */
function assertSafetyRule({ members, hasQuorum, confirmation }: Facts, { step, possiblyAhead }: RecoveryPlan): void {
  if (step.kind !== 'force' && step.kind !== 'discard') return;
  const source = members.find(({ taskId }) => step.kind === 'force' && taskId === step.survivor.taskId);
  const others = members.filter((member) => member !== source && member.role !== 'empty');
  const voters = others.filter(({ role }) => role === 'voter');
  const clauses = [
    !hasQuorum && !others.some(({ rebuild, local }) => rebuild !== 'none' && local === 'recovering'),
    step.kind !== 'force' ||
      (source?.role === 'voter' && (confirmation !== null || voters.every((voter) => lagOf(source, voter) !== 'behind'))),
    step.kind !== 'discard' || voters.length === 0,
    others.every((other) => possiblyAhead.includes(other.taskId) || (source !== undefined && lagOf(source, other) === 'none')),
  ];
  if (clauses.includes(false)) throw new Error(`the plan to ${step.kind} breaks clause ${clauses.indexOf(false) + 1} of the safety rule`);
}
