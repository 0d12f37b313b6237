/**
 * Decides what a new etcd cluster starts from, after all members have died. Their logs outlive them on their hosts' disks. The chosen log
 * is saved as the newest snapshot, which the initial members then restore, so no dead member ever votes again.
 *
 * The safety rule is that of a Raft election (Raft, 5.4.1). A log has every acknowledged write if it is at least as up to date as the logs
 * of a majority of its voters. If no log is known to have them all, `on-quorum-loss` or an operator must accept the loss.
 */
import { compareLogs, isOfVoter, type MemberLog } from './member-log.ts';
import { quorum } from './membership.ts';
import { whyConfirmationIsNeeded, type EtcdUsage, type OnQuorumLoss } from './quorum-recovery.ts';

export interface DeadMemberLog extends MemberLog {
  readonly taskId: string;
  /** A revision that its etcd cluster has reached. Each new cluster begins above the revisions of all earlier ones. */
  readonly revision: string;
}

/** What one container finds on its host. */
export interface HostLogs {
  readonly logs: readonly DeadMemberLog[];
  /** The task ids of the dead members whose logs cannot be read. */
  readonly damaged?: readonly string[];
  /** The revision of the newest snapshot. It is read only if there are logs. */
  readonly snapshotRevision?: string;
}

export interface LogSurvey {
  /** `readerId` is the task id of the container that has read them. Containers that share a disk find the same logs. */
  readonly hosts: readonly (HostLogs & { readonly readerId: string; readonly failure?: string })[];
  readonly usage: EtcdUsage;
  /** Whether a cluster has served since the last orderly stop, so that the newest snapshot may lack its writes. */
  readonly hasServed: boolean;
}

export interface SeedSource {
  /** The dead member. */
  readonly taskId: string;
  readonly readerId: string;
}

export interface SeedPlan {
  /** The log to save; `null` if the newest snapshot is used as it is. */
  readonly source: SeedSource | null;
  /** Why acknowledged writes may be lost; `null` if there is no sign of that. */
  readonly risk: string | null;
  readonly needsConfirmation: boolean;
}

/** The term of the entries that a member starts with, before any election. */
const initialTerm = 1;

/** @param failures why a log could not be saved, by the task id of its member */
export function planSeed(survey: LogSurvey, policy: OnQuorumLoss, failures: Readonly<Record<string, string>> = {}): SeedPlan {
  const logs = logsOfNewestCluster(survey).toSorted((a, b) => compareLogs(b, a));
  // A cluster without a leader holds only the snapshot that it started from, unless it was forced from a sole survivor.
  const hadLeader = logs.some((log) => log.term > initialTerm || (isOfVoter(log) && log.voters.length === 1));
  const latest = hadLeader ? logs.find((log) => isOfVoter(log) && failures[log.taskId] === undefined) : undefined;
  const [damaged] = survey.hosts.flatMap((host) => host.damaged ?? []);
  const isSnapshotComplete = !hadLeader && damaged === undefined && (logs.length > 0 || !survey.hasServed);
  const isComplete = latest === undefined ? isSnapshotComplete : wouldBeElected(latest, logs);
  const risk = isComplete ? null : describeRisk(logs, failures, damaged);
  return {
    source: latest === undefined ? null : { taskId: latest.taskId, readerId: latest.readerId },
    risk,
    needsConfirmation: risk !== null && whyConfirmationIsNeeded(policy, survey.usage) !== null,
  };
}

/** Why a container could not read its host's logs, unless the others have every acknowledged write; otherwise `null`. */
export function whyInconclusive(survey: LogSurvey): string | null {
  const { source, risk } = planSeed(survey, 'ask');
  return source !== null && risk === null ? null : (survey.hosts.flatMap(({ failure }) => failure ?? [])[0] ?? null);
}

/** Leaves out the logs from before a recovery or an earlier bootstrap, even if only a snapshot is left of the cluster that followed. */
function logsOfNewestCluster({ hosts }: LogSurvey): readonly (DeadMemberLog & SeedSource)[] {
  const found = new Map(hosts.flatMap(({ logs, readerId }) => logs.map((log) => [log.taskId, { ...log, readerId }] as const)));
  const [newest] = [...found.values()].toSorted((a, b) => Number(BigInt(b.revision) - BigInt(a.revision)) || b.term - a.term);
  if (newest === undefined || hosts.some(({ snapshotRevision = '0' }) => BigInt(snapshotRevision) > BigInt(newest.revision))) return [];
  return [...found.values()].filter(({ clusterId }) => clusterId === newest.clusterId);
}

/** The logs of learners and of removed members have no vote. */
function wouldBeElected(candidate: MemberLog, logs: readonly MemberLog[]): boolean {
  const votes = candidate.voters.filter((voter) => logs.some((log) => log.memberId === voter && compareLogs(log, candidate) <= 0));
  return votes.length >= quorum(candidate.voters.length);
}

function describeRisk(logs: readonly DeadMemberLog[], failures: Readonly<Record<string, string>>, damaged: string | undefined): string {
  const failed = logs.find(({ taskId }) => failures[taskId] !== undefined);
  if (failed !== undefined) return `the log of ${failed.taskId} cannot be saved: ${failures[failed.taskId]}`;
  return damaged === undefined
    ? "the containers' hosts lack the logs of a majority of the dead members"
    : `the log of ${damaged} is damaged`;
}
