/** Starts operations on the containers' etcd, and follows them by their event codes. */
import type { ApiClient } from '../api/client.ts';
import { unknownOutcome } from '../api/errors.ts';
import { eventsSince } from '../domain/events/event-log.ts';
import { RegentError } from '../domain/errors.ts';
import type { EventCode } from '../domain/events/catalog.ts';
import type { OperatorCommand } from '../domain/changes/operator-commands.ts';
import { confirmedIn, type Confirmation } from '../domain/etcd/recovery-plan.ts';
import type { Snapshot } from '../domain/etcd/snapshots.ts';
import type { ClusterStatus, EventLogEntry } from '../domain/monitoring/status.ts';
import type { Countdown } from './deadline.ts';

const finalSnapshotDeadline = { timeoutMs: 180_000 };
const maxSnapshots = 3;
const recoveryResults: readonly EventCode[] = [
  'quorum.discarding_members',
  'quorum.recovered',
  'quorum.forced',
  'etcd.all_members_lost',
  'etcd.log_saved',
  'etcd.logs_missing',
];
/** A bootstrap that follows a confirmed recovery may need a confirmation of its own. */
const recoveryFailures: readonly EventCode[] = ['quorum.recovery_failed', 'quorum.confirmation_needed'];

export const isListCurrent = ({ isSnapshotting }: ClusterStatus): boolean => isSnapshotting !== true;

/** Takes an etcd snapshot, and resolves to all snapshots, the new one first. */
export async function takeSnapshot(api: ApiClient, countdown: Countdown): Promise<readonly Snapshot[]> {
  let { snapshots } = await api.status();
  const previous = snapshots[0]?.file;
  const events = await perform(api, { type: 'etcd.snapshot' }, ['snapshot.failed'], countdown, (status) => {
    ({ snapshots } = status);
    return isListCurrent(status) && snapshots[0] !== undefined && snapshots[0].file !== previous;
  });
  if (events !== null) return snapshots;
  if (!api.followsFailover) throw unknownOutcome();
  return takeSnapshot(api, countdown);
}

/** Takes snapshots until two have the same revision, because writes cannot be blocked on hosts that Regent does not manage. */
export async function saveKeys(api: ApiClient, { tags, leader, containers }: ClusterStatus): Promise<Snapshot | null> {
  if (tags.includes('paused')) throw new Error('the cluster is paused');
  if (containers.every(({ address }) => address === null)) return null;
  if (leader === null || tags.includes('quorumLost')) throw new Error('etcd has no leader');
  let previous: Snapshot | undefined;
  for (let count = 0; count < maxSnapshots; count += 1) {
    const [newest] = await takeSnapshot(api, finalSnapshotDeadline);
    if (newest !== undefined && newest.revision === previous?.revision) return newest;
    previous = newest;
  }
  throw new Error('a client keeps writing to etcd');
}

/** Forces a new etcd cluster. Resolves to the events that report the result, once all members have joined again. */
export async function forceNewCluster(api: ApiClient, confirmation: Confirmation, countdown: Countdown): Promise<readonly EventLogEntry[]> {
  // The joins of a large cluster push the results out of the daemon's event log.
  const results = new Map<string, EventLogEntry>();
  const events = await perform(api, { type: 'etcd.recover', ...confirmation }, recoveryFailures, countdown, ({ tags }, since) => {
    for (const event of since) if (recoveryResults.includes(event.code)) results.set(event.sentence, event);
    return tags.includes('membershipComplete');
  });
  if (events === null) throw unknownOutcome();
  const taskId = confirmedIn(confirmation);
  const first = results.values().find((event) => event.code === 'quorum.recovered' || event.code === 'quorum.forced');
  if (taskId !== null && first !== undefined && first.fields.taskId !== taskId)
    throw new RegentError('REGENT_NOT_DONE', `another recovery took precedence, so ${taskId} was not used: ${first.sentence}`, {
      next: 'Run `./regent status`.',
    });
  return [...results.values()];
}

/** Restores an etcd snapshot, and resolves to the event that reports the result. */
export async function restoreSnapshot(api: ApiClient, file: string, countdown: Countdown): Promise<readonly EventLogEntry[]> {
  const isResult = ({ code, fields }: EventLogEntry): boolean => code === 'snapshot.restored' && fields.file === file;
  const failures = ['snapshot.failed', 'snapshot.restore_failed'] as const;
  const events = await perform(api, { type: 'etcd.restore', file }, failures, countdown, (_, since) => since.some(isResult));
  if (events === null) throw unknownOutcome();
  return events.filter(isResult);
}

/**
 * Sends a command and waits for its outcome. Resolves to the events since then, or to `null` if the daemon was replaced meanwhile.
 *
 * @throws {RegentError} `REGENT_NOT_DONE` after one of the failure events; `REGENT_TIMEOUT`
 */
async function perform(
  api: ApiClient,
  order: OperatorCommand,
  failures: readonly EventCode[],
  countdown: Countdown,
  isDone: (status: ClusterStatus, events: readonly EventLogEntry[]) => boolean,
): Promise<readonly EventLogEntry[] | null> {
  const before = await api.status();
  // Only the daemon's clock is used, because a workstation's may differ.
  const sinceMs = (before.decisions.at(-1)?.atMs ?? 0) + 1;
  const next = 'Run `./regent status`.';
  await api.order(order);
  const isReplaced = ({ pid, host }: ClusterStatus): boolean => pid !== before.pid || host !== before.host;
  const last = await api.until((status) => {
    if (isReplaced(status)) return true;
    const events = eventsSince(status.decisions, sinceMs);
    const failure = events.find(({ code }) => failures.includes(code));
    if (failure !== undefined) throw new RegentError('REGENT_NOT_DONE', failure.sentence, { next });
    return isDone(status, events);
  }, countdown);
  return isReplaced(last) ? null : eventsSince(last.decisions, sinceMs);
}

export function describeSnapshot({ file, takenAt, revision, bytes, isFormer, isUndo }: Snapshot): string {
  return (
    `snapshot ${file}, taken at ${takenAt}, revision ${revision}, ${Math.ceil(bytes / 1_000)} kB` +
    (isFormer ? ', of a previous etcd cluster' : '') +
    (isUndo === true ? ', taken before a restore' : '')
  );
}
