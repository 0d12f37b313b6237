import type { SnapshotFrom } from 'xstate';
import { quorumLossOf, type QuorumLoss } from '../../domain/etcd/quorum-advice.ts';
import type { clusterMachine } from './cluster.machine.ts';
import { situationOf } from './context.ts';

/** The recovery plan as an operator sees it; `undefined` unless the quorum is lost. */
export function shownQuorumLoss(snapshot: SnapshotFrom<typeof clusterMachine>): QuorumLoss | undefined {
  if (!snapshot.hasTag('quorumLost')) return undefined;
  const { context, children } = snapshot;
  return quorumLossOf(situationOf(context), context.survey, children.leaderWatch?.getSnapshot().context.statuses ?? []);
}
