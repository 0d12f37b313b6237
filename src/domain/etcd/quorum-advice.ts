/** What an operator must do after a quorum loss. `status` prints this advice, and the simulated operator follows it. */
import type { MemberStatus } from './leadership.ts';
import { planRecovery, type RecoveryPlan } from './recovery-plan.ts';
import type { RecoverySurvey, Situation } from './recovery-survey.ts';
import type { ClusterTag } from '../monitoring/tags.ts';

/** The part of the recovery plan that the status shows. */
export interface QuorumLoss extends Pick<RecoveryPlan, 'survivor' | 'revision' | 'fullDisk' | 'hostsToKeepOff'> {
  readonly possiblyAhead?: readonly string[];
  /** Set until the members have been surveyed. A member that serves no client is not known before that. */
  readonly isProvisional?: boolean;
  /** Set if all members have died. It says why their logs may lack writes, and `survivor` is the member whose log would be used. */
  readonly logRisk?: string;
}

export interface Advice {
  /** The hosts whose agents must be marked gone in Mesos before `recover`. */
  readonly markGone: readonly string[];
  readonly message: string;
}

/** @param statuses the members' responses to the latest poll for a leader, which stand in for the first survey */
export function quorumLossOf(situation: Situation, survey: RecoverySurvey | null, statuses: readonly MemberStatus[]): QuorumLoss {
  const sightings = statuses.map((status) => ({ taskId: status.taskId, status }));
  const { step: _, ...loss } = planRecovery(situation, survey ?? { hasQuorum: false, sightings, chosen: null });
  return survey === null ? { ...loss, ...(loss.survivor === null && { hostsToKeepOff: [] }), isProvisional: true } : loss;
}

/**
 * Returns the operator's steps after a quorum loss.
 * @param loss `undefined` if the daemon does not report it
 */
export function adviceFor(loss: QuorumLoss | undefined, nameOf = (taskId: string): string => taskId): Advice {
  if (loss?.isProvisional === true)
    return { markGone: [], message: 'etcd has lost its quorum. Regent is polling the members; `./regent recover` shows what is left.' };
  if (loss?.logRisk !== undefined)
    return {
      markGone: [],
      message: `all etcd members have died, and ${loss.logRisk}. To start without the latest writes, run \`./regent recover\`.`,
    };
  if (loss?.fullDisk !== undefined)
    return { markGone: [], message: `etcd has lost its quorum and cannot be recovered yet: ${loss.fullDisk}. Free up space there.` };
  const { survivor, hostsToKeepOff: hosts = [], possiblyAhead = [] } = loss ?? {};
  const markGone = survivor === null ? hosts : [];
  const steps = [
    ...(hosts.length === 0 ? [] : [`keep ${hosts.join(' and ')} off`]),
    ...(markGone.length === 0 ? [] : ['mark their agents gone in Mesos']),
    'run `./regent recover`',
  ];
  const holder = survivor == null ? 'the survivors' : `the survivor ${nameOf(survivor)}`;
  const lost =
    survivor === null
      ? 'since the newest snapshot that are in no log on the remaining hosts'
      : `that neither ${holder} nor another log on its host has`;
  const ahead = possiblyAhead.length === 0 ? '' : ` ${possiblyAhead.map(nameOf).join(' and ')} may have such writes.`;
  const hung = markGone.length === 0 ? '' : ' If a host is running and only its container hangs, kill that container instead.';
  return {
    markGone,
    message:
      `etcd has lost its quorum. If the missing containers cannot come back, ${steps.join(', then ')}: ` +
      `etcd writes ${lost} are lost, and files are kept.${ahead}${hung}`,
  };
}

/** Whether `recover` applies. A daemon may report only its state. */
export const isQuorumLost = ({ tags, quorumLoss }: { readonly tags: readonly ClusterTag[]; readonly quorumLoss?: QuorumLoss }): boolean =>
  quorumLoss !== undefined || tags.includes('quorumLost');
