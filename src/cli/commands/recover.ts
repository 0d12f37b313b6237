/** What etcd holds: copies of it, and a way on where its quorum is lost for good. */
import { eventsSince } from '../../domain/decisions.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { type EventCode } from '../../domain/events/catalog.ts';
import { hint } from '../../domain/hint.ts';
import { findSnapshot, type Snapshot } from '../../domain/snapshots.ts';
import type { ClusterStatus } from '../../domain/status.ts';
import { formatOf } from '../../local/description.ts';
import { readCluster, socketPath } from '../cluster-files.ts';
import { giveOrder } from '../daemon-client.ts';
import { upgradeRequired } from '../earlier-release.ts';
import { takeDirectSnapshot } from '../final-snapshot/direct-snapshot.ts';
import type { Output } from '../output.ts';
import { readStatusOf, untilStatus } from '../until-status.ts';

type Options = Readonly<Record<string, unknown>>;

export async function snapshot(options: Options, output: Output): Promise<number> {
  const name = String(options['name']);
  const { rig } = readCluster(name);
  const snapshots = formatOf(rig) === 1 ? await takeDirectSnapshot(rig) : await orderSnapshot(name);
  if (output.json) output.out(`${JSON.stringify({ name, snapshot: snapshots[0], kept: snapshots.length })}\n`);
  else output.out(`${say(snapshots[0])}\n${hint(`recover --snapshot ${snapshots[0]?.file}`, name)} gives etcd the same keys again.\n`);
  return 0;
}

async function orderSnapshot(name: string): Promise<readonly Snapshot[]> {
  const before = (await readStatusOf(name)).snapshots[0]?.file;
  const sinceMs = Date.now();
  await giveOrder(socketPath(name), { type: 'etcd.snapshot' });
  const { snapshots } = await untilStatus(name, (status) => {
    refuseAfterTrouble(status, ['snapshot.failed'], sinceMs);
    return isListCurrent(status) && status.snapshots[0] !== undefined && status.snapshots[0].file !== before;
  });
  return snapshots;
}

/** First a member goes on alone, where the quorum is lost; then the keys of a snapshot come back, where one is asked for. */
export async function recover(options: Options, output: Output): Promise<number> {
  const name = String(options['name']);
  if (formatOf(readCluster(name).rig) === 1) throw upgradeRequired(name);
  const status = await untilStatus(name, (now) => options['snapshot'] === undefined || isListCurrent(now));
  const isLost = status.state.includes('membership.quorumLost');
  const chosen = chooseSnapshot(options['snapshot'] as string | undefined, status.snapshots);
  if (!isLost && chosen === null)
    throw new UsageError(
      status.state.includes('membership.whole')
        ? 'etcd has its quorum, so no member has to go on alone'
        : 'it is not certain yet that the quorum of etcd is lost',
      {
        next:
          status.snapshots.length === 0
            ? `Run ${hint('status', name)}.`
            : `To get back the keys that etcd had once, add --snapshot FILE. ${list(status.snapshots)}`,
      },
    );
  const survivor = isLost ? chooseSurvivor(options['from'] as string | undefined, status) : null;
  const losses = [
    ...(isLost
      ? [
          `${survivor?.name ?? 'The member that answers and knows most'} becomes the only member of etcd.`,
          'What only the others hold is lost.',
          'Be sure that their machines are off, or cut off: a Jupyter that still runs there may go on writing into /shared.',
        ]
      : []),
    ...(chosen === null ? [] : [`etcd gets exactly the keys of the ${say(chosen)}. A snapshot of what it holds now is taken first.`]),
  ];
  if (options['yes'] !== true) throw new UsageError(losses.join('\n'), { next: 'If that is what you want, add --yes.' });

  const sinceMs = Date.now();
  if (isLost) {
    await giveOrder(socketPath(name), { type: 'etcd.recover', taskId: survivor?.taskId ?? null });
    if (!output.quiet) output.err('  a member of etcd goes on alone, then others are added …\n');
    await untilStatus(name, (now) => {
      refuseAfterTrouble(now, ['quorum.recovery_failed'], sinceMs);
      return now.state.includes('membership.whole');
    });
  }
  if (chosen !== null) {
    await giveOrder(socketPath(name), { type: 'etcd.restore', file: chosen.file });
    await untilStatus(name, (now) => {
      refuseAfterTrouble(now, ['snapshot.failed', 'snapshot.restore_failed'], sinceMs);
      return eventsSince(now.decisions, sinceMs).some(({ code, fields }) => code === 'snapshot.restored' && fields.file === chosen.file);
    });
  }
  const now = await readStatusOf(name);
  const told = messagesSince(now, ['quorum.forced', 'quorum.recovered', 'snapshot.restored'], sinceMs);
  if (output.json) output.out(`${JSON.stringify({ name, did: told, whole: now.whole })}\n`);
  else
    output.out(`${told.join('\n')}\n${now.whole ? '' : `The cluster is not whole yet: ${hint('status', name)} says what it waits for.\n`}`);
  return 0;
}

const isListCurrent = ({ isSnapshotting }: ClusterStatus): boolean => isSnapshotting !== true;

const say = (snapshot: Snapshot | undefined): string =>
  snapshot === undefined
    ? ''
    : `snapshot ${snapshot.file}, taken at ${snapshot.takenAt}, ` +
      `revision ${snapshot.revision}, ${Math.ceil(snapshot.bytes / 1_000)} kB` +
      (snapshot.isFormer ? ', of an etcd cluster before the present one' : '') +
      (snapshot.isUndo === true ? ', taken before a restore' : '');

const list = (snapshots: readonly Snapshot[]): string => `There are:\n${snapshots.map((each) => `  ${say(each)}`).join('\n')}`;

const noSnapshot: Readonly<Record<string, string>> = {
  newest: 'there is no snapshot',
  former: 'there is no snapshot of an etcd cluster before the present one',
};

function chooseSnapshot(wanted: string | undefined, snapshots: readonly Snapshot[]): Snapshot | null {
  if (wanted === undefined) return null;
  const found = findSnapshot(wanted, snapshots);
  if (found === undefined)
    throw new UsageError(noSnapshot[wanted] ?? `there is no snapshot ${wanted}`, {
      next: snapshots.length === 0 ? 'One is taken every 10 minutes.' : list(snapshots),
    });
  return found;
}

function chooseSurvivor(
  wanted: string | undefined,
  { containers }: ClusterStatus,
): { readonly name: string | null; readonly taskId: string } | null {
  if (wanted === undefined) return null;
  const found = containers.find(({ name, taskId }) => name === wanted || taskId === wanted);
  if (found === undefined)
    throw new UsageError(`no container is called ${wanted}`, {
      next: `There are: ${containers.map(({ name, taskId }) => name ?? taskId).join(', ')}.`,
    });
  return found;
}

const messagesSince = ({ decisions }: ClusterStatus, codes: readonly EventCode[], sinceMs: number): readonly string[] =>
  eventsSince(decisions, sinceMs).flatMap(({ code, sentence }) => (codes.includes(code) ? [sentence] : []));

/** What the daemon gave up is told as an error, not waited for. */
function refuseAfterTrouble(status: ClusterStatus, trouble: readonly EventCode[], sinceMs: number): void {
  const [sentence] = messagesSince(status, trouble, sinceMs);
  if (sentence !== undefined) throw new RegentError('REGENT_NOT_DONE', sentence, { next: `Run ${hint('status', status.name)}.` });
}
