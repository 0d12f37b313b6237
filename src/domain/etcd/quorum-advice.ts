/** What an operator must do after a quorum loss. `status` prints this advice, and the simulated operator follows it. */
import { possibleMembers, type ContainerReports } from '../containers/container-reports.ts';
import { mostAdvanced, type MemberStatus } from './leadership.ts';

/** What is left of etcd after a quorum loss. */
export interface QuorumLoss {
  /** The task id of the most up-to-date voter that responds; `null` if none does. */
  readonly survivor: string | null;
  /** The survivor's etcd revision. */
  readonly revision?: string;
  /** The hosts of the members that do not respond but may still run. The survivor's host is not among them. */
  readonly hostsToKeepOff: readonly string[];
}

export interface Advice {
  /** The hosts whose agents must be marked gone in Mesos before `recover`. */
  readonly markGone: readonly string[];
  readonly message: string;
}

/**
 * Describes a quorum loss: the most up-to-date survivor, and the hosts that must stay off.
 * @param statuses the members' responses to the latest poll
 */
export function quorumLossOf(reports: ContainerReports, statuses: readonly MemberStatus[]): QuorumLoss {
  const members = possibleMembers(reports);
  const best = mostAdvanced(statuses.filter(({ taskId }) => members.some((member) => member.taskId === taskId)));
  const missing = members.filter((member) => !statuses.some(({ taskId }) => taskId === member.taskId));
  const hosts = new Set(missing.flatMap(({ hostname }) => hostname ?? []));
  hosts.delete(members.find(({ taskId }) => taskId === best?.taskId)?.hostname ?? '');
  return {
    survivor: best?.taskId ?? null,
    ...(best?.revision !== undefined && { revision: best.revision }),
    hostsToKeepOff: [...hosts].toSorted(),
  };
}

/**
 * Returns the operator's steps after a quorum loss.
 * @param loss `undefined` for a daemon of an earlier release, which does not report it
 */
export function adviceFor(loss: QuorumLoss | undefined): Advice {
  const hosts = loss?.hostsToKeepOff ?? [];
  const hasNoSurvivor = loss?.survivor === null;
  const markGone = hasNoSurvivor ? hosts : [];
  const steps = [
    ...(hosts.length === 0 ? [] : [`keep ${hosts.join(' and ')} off`]),
    ...(markGone.length === 0 ? [] : ['mark their agents gone in Mesos']),
    'run `./regent recover`',
  ];
  const lost = hasNoSurvivor ? 'since the newest snapshot' : 'that the survivors had not received';
  return {
    markGone,
    message:
      `etcd has lost its quorum. If the missing containers cannot come back, ${steps.join(', then ')}: ` +
      `etcd writes ${lost} are lost, and files are kept.`,
  };
}
