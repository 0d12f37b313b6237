/** The snapshot that `down` takes, which contains every acknowledged write. */
import { RegentError } from '../../../domain/errors.ts';
import { hasLeader, possiblyAhead, rankSources, type Survey } from '../../../domain/etcd/snapshot-source.ts';
import type { Snapshot } from '../../../domain/etcd/snapshots.ts';
import { poll } from '../../../util/wait.ts';
import type { Members } from './members.ts';

export interface FinalSnapshot {
  /** The newest snapshot in the share; `null` if no container holds etcd data. */
  readonly snapshot: Snapshot | null;
  /** Whether etcd had a leader. If not, the log of a dead member may have later writes. */
  readonly isComplete: boolean;
}

const wakeTimeoutMs = 10_000;
const pollEveryMs = 250;
/** A cluster of one member commits without replication, so its revision may keep growing. */
const maxSaves = 3;

/**
 * Takes the last etcd snapshot before the cluster stops. Saves once while the cluster still serves, so that the usual failures (a full or
 * unavailable share) interrupt nothing. Then stops all writes, and saves again if the newest snapshot lacks some.
 * @throws {RegentError} `REGENT_SNAPSHOT_FAILED` if writes may be missing; what could be saved is in the share
 */
export async function takeFinalSnapshot(members: Members, stopWrites: () => Promise<void>): Promise<FinalSnapshot> {
  const before = await surveyAwake(members);
  if (before.responding.length + before.unresponsive.length === 0) return { snapshot: null, isComplete: false };
  const mayLag = !hasLeader(before);
  let saved = await members.save(rankSources(before), mayLag);
  requireNone(possiblyAhead(before));
  await stopWrites();
  for (let saves = 1; ; saves += 1) {
    const now = await members.survey();
    requireNone(possiblyAhead(now, before));
    const ranked = rankSources(now, before);
    const latest = ranked[0]?.revision;
    // A snapshot that the daemon started earlier may finish later. The next start would restore it, without the latest writes.
    const [newest] = await members.cancelSnapshots(now.responding);
    // A file's revision is that of its last key, which is below the member's if etcd is empty or has compacted a final delete.
    const isOvertaken = newest !== undefined && newest.file !== saved.file && BigInt(newest.revision) < saved.revision;
    if (latest === saved.revision && !isOvertaken) return { snapshot: newest ?? saved.snapshots[0] ?? null, isComplete: !mayLag };
    if (saves === maxSaves) throw new RegentError('REGENT_SNAPSHOT_FAILED', 'a client keeps writing to the only etcd member');
    const upToDate = ranked.filter(({ revision }) => revision === latest);
    saved = await members.save(upToDate, mayLag);
  }
}

/** Polls the members. Frozen or stopped members are woken only if they may hold the latest writes. */
async function surveyAwake(members: Members): Promise<Survey> {
  const isConclusive = (survey: Survey): boolean => possiblyAhead(survey).length === 0;
  const first = await members.survey();
  if (isConclusive(first)) return first;
  await members.wake(first.unresponsive);
  return poll(() => members.survey(), isConclusive, wakeTimeoutMs, pollEveryMs);
}

function requireNone(ahead: readonly string[]): void {
  if (ahead.length > 0)
    throw new RegentError('REGENT_SNAPSHOT_FAILED', `etcd does not respond in container ${ahead.join(', ')}, which may hold newer keys`);
}
