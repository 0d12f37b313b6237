import { RegentError, UsageError } from '../../domain/errors.ts';
import { describeAge } from '../../domain/events/snapshot.ts';
import { findContainer, nameOfTask } from '../../domain/containers/find-container.ts';
import { isQuorumLost } from '../../domain/etcd/quorum-advice.ts';
import type { Confirmation } from '../../domain/etcd/recovery-plan.ts';
import { findSnapshot, type Snapshot } from '../../domain/etcd/snapshots.ts';
import type { ClusterStatus } from '../../domain/monitoring/status.ts';
import type { Options } from '../../config/options.ts';
import { describeSnapshot, forceNewCluster, isListCurrent, restoreSnapshot } from '../../operations/etcd-operations.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Output } from '../../util/output.ts';
import { startCountdown } from '../../operations/deadline.ts';

type RecoverOptions = Options & { readonly snapshot?: string; readonly from?: string; readonly yes?: boolean };

/** Forces a new etcd cluster if the quorum is lost, then restores a snapshot if one is given. */
export async function recover(options: RecoverOptions, output: Output): Promise<number> {
  const { snapshot: wanted, from } = options;
  const countdown = startCountdown(options);
  const cluster = await findCluster(options);
  const { name, api } = cluster;
  const status = await api.until((now) => isSurveyed(now) && (wanted === undefined || isListCurrent(now)), countdown);
  const isLost = isQuorumLost(status);
  const snapshot = wanted === undefined ? null : chooseSnapshot(wanted, status.snapshots);
  if (!isLost && snapshot === null) throw nothingToRecover(status);
  const survivor = isLost && from !== undefined ? findContainer(from, status.containers) : null;
  const advice = snapshot === null ? adviseAhead(status, survivor?.taskId) : wanted === 'newest' ? adviseFormer(status.snapshots) : [];
  const plan = isLost ? describeRecovery(status, survivor?.taskId) : [];

  if (options.yes !== true) {
    if (status.containers.some(({ taskId, etcdMember }) => taskId === survivor?.taskId && etcdMember === 'learner'))
      throw new UsageError(`--from: ${from} is a learner, and only a voter can be the survivor`, { next: 'Omit --from to see the plan.' });
    const fullDisk = survivor === null || survivor.taskId === status.quorumLoss?.survivor ? status.quorumLoss?.fullDisk : undefined;
    const restoring =
      snapshot === null
        ? []
        : [`This replaces all etcd keys with those of the ${describeSnapshot(snapshot)}. The current keys are saved first.`];
    throw new UsageError([...plan, ...restoring, ...advice].join('\n'), {
      next: fullDisk === undefined ? 'To proceed, add --yes.' : `First free up space: ${fullDisk}.`,
    });
  }

  if (isLost && !output.quiet)
    output.err(`${plan.join('\n')}\n  surveying the members, forcing a new etcd cluster, then adding members …\n`);
  const did = [
    ...(isLost ? await forceNewCluster(api, confirmationOf(status, survivor?.taskId), countdown) : []),
    ...(snapshot === null ? [] : await restoreSnapshot(api, snapshot.file, countdown)),
  ].map(({ sentence }) => sentence);
  const { whole } = await api.status();
  const lines = [...did.map((sentence) => withHostnames(sentence, status)), ...advice];
  if (output.json) output.out(`${JSON.stringify({ name, did, whole, ...(advice.length > 0 && { advice }) })}\n`);
  else output.out(`${lines.join('\n')}\n${whole ? '' : 'The cluster is not healthy yet; see `./regent status`.\n'}`);
  return 0;
}

/** Confirms the printed plan only, because the daemon surveys the members again. */
function confirmationOf({ quorumLoss }: ClusterStatus, named: string | undefined): Confirmation {
  if (named !== undefined || quorumLoss === undefined) return { taskId: named ?? null };
  return { taskId: null, shown: { survivor: quorumLoss.survivor, possiblyAhead: quorumLoss.possiblyAhead ?? [] } };
}

/** Adds the hostname that each container had before the recovery, under which the operator knows it. */
function withHostnames(sentence: string, { containers }: ClusterStatus): string {
  return sentence.replaceAll(/[\w-]+/g, (word) => {
    const hostname = containers.find(({ taskId }) => taskId === word)?.name ?? null;
    return hostname === null ? word : `${word} (${hostname})`;
  });
}

/** @throws if the daemon has failed to survey the members since the quorum was lost */
function isSurveyed({ quorumLoss, decisions }: ClusterStatus): boolean {
  if (quorumLoss?.isProvisional !== true) return true;
  const last = decisions.findLast(({ code }) => code === 'quorum.lost' || code === 'quorum.force_failed');
  if (last?.code === 'quorum.force_failed') throw new RegentError('REGENT_NOT_DONE', last.sentence, { next: 'Run `./regent status`.' });
  return false;
}

/**
 * Describes the planned recovery for the operator.
 * @param chosen the task id that `--from` selects
 */
function describeRecovery({ quorumLoss, containers, snapshots: [newest] }: ClusterStatus, chosen: string | undefined): readonly string[] {
  if (quorumLoss?.logRisk !== undefined) {
    const seed = quorumLoss.survivor === null ? '' : `the log of ${quorumLoss.survivor}, unless that is older than `;
    return [
      `All members have died, and ${quorumLoss.logRisk}.`,
      `This starts etcd from ${seed}the newest snapshot. Any later writes are lost.`,
    ];
  }
  const taskId = chosen ?? quorumLoss?.survivor;
  const survivor = containers.find((container) => container.taskId === taskId);
  const source = survivor === undefined ? 'the most up-to-date survivor' : `${survivor.name ?? taskId} on ${survivor.agent}`;
  const position = quorumLoss?.revision === undefined ? ', whose etcd reports no revision' : `, at revision ${quorumLoss.revision}`;
  const revision = survivor !== undefined && taskId === quorumLoss?.survivor ? position : '';
  const hosts = quorumLoss?.hostsToKeepOff.join(' and ') ?? 'the hosts of the other members';
  const ahead = [quorumLoss?.survivor ?? [], quorumLoss?.possiblyAhead ?? []].flat().filter((other) => other !== taskId);
  const names = ahead.map((other) => nameOfTask(containers, other)).join(' and ');
  return [
    taskId === null
      ? "No voter responds. This starts etcd from the dead members' logs or the newest snapshot, " +
        'provided that the agents of the missing members are marked gone.'
      : `This forces a new etcd cluster from ${source}${revision}. Writes that are in no log on its host are lost.`,
    ...(names === ''
      ? []
      : [`${names} may have later writes, and will be replaced. To keep a voter that is running, name it with --from.`]),
    newest === undefined
      ? 'The daemon knows of no snapshot.'
      : `The newest snapshot has revision ${newest.revision} and is ${describeAge((Date.now() - Date.parse(newest.takenAt)) / 1_000)} old.`,
    ...(hosts === '' ? [] : [`Keep ${hosts} off or isolated: a Jupyter that still runs there could write to /shared.`]),
  ];
}

const restoreCommand = ({ file }: Snapshot): string => `\`./regent recover --snapshot ${file} --yes\``;

/**
 * Advises how to restore the last snapshot if it may be ahead of the survivor. A recovered cluster takes a snapshot at once, so `newest`
 * then no longer selects the one from before the loss.
 */
function adviseAhead({ quorumLoss, snapshots }: ClusterStatus, chosen: string | undefined): readonly string[] {
  const newest = findSnapshot('newest', snapshots);
  if (newest === undefined || newest.isFormer || quorumLoss?.revision === undefined) return [];
  if (BigInt(newest.revision) > BigInt(quorumLoss.revision))
    return [`The last snapshot before the loss is ahead of the survivor. To restore its keys, run ${restoreCommand(newest)}.`];
  return chosen === undefined || chosen === quorumLoss.survivor
    ? []
    : [`The last snapshot before the loss may be ahead of this survivor. To restore its keys, run ${restoreCommand(newest)}.`];
}

/** Warns if `newest` selects the first snapshot of the running etcd cluster, which may hold only what a lagging survivor had. */
function adviseFormer(snapshots: readonly Snapshot[]): readonly string[] {
  const [newest, previous] = snapshots.filter(({ isUndo }) => isUndo !== true);
  if (newest?.isFormer !== false || previous?.isFormer !== true) return [];
  return [`"newest" is the first snapshot since etcd was started or recovered. For the keys from before, run ${restoreCommand(previous)}.`];
}

const list = (snapshots: readonly Snapshot[]): string => `Snapshots:\n${snapshots.map((each) => `  ${describeSnapshot(each)}`).join('\n')}`;

function nothingToRecover({ tags, snapshots }: ClusterStatus): UsageError {
  return new UsageError(
    tags.includes('membershipComplete')
      ? 'etcd has its quorum, so there is nothing to recover'
      : 'the daemon has not confirmed a loss of quorum',
    {
      next: snapshots.length === 0 ? 'Run `./regent status`.' : `To restore earlier keys, add --snapshot FILE. ${list(snapshots)}`,
    },
  );
}

function chooseSnapshot(wanted: string, snapshots: readonly Snapshot[]): Snapshot {
  const found = findSnapshot(wanted, snapshots);
  if (found !== undefined) return found;
  const which = wanted === 'newest' ? '' : wanted === 'former' ? ' of a previous etcd cluster' : ` "${wanted}"`;
  throw new UsageError(`there is no snapshot${which}`, {
    next: snapshots.length === 0 ? 'One is taken as soon as etcd has a leader.' : list(snapshots),
  });
}
