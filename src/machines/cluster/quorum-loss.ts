import type { SnapshotFrom } from 'xstate';
import { quorumLossOf, type QuorumLoss } from '../../domain/etcd/quorum-advice.ts';
import type { clusterMachine } from './cluster.machine.ts';
import { situationOf } from './context.ts';

/** The recovery plan as an operator sees it; `undefined` unless the quorum is lost, or a bootstrap waits for a confirmation. */
export function shownQuorumLoss(snapshot: SnapshotFrom<typeof clusterMachine>): QuorumLoss | undefined {
  const { context, children } = snapshot;
  if (!snapshot.hasTag('quorumLost')) {
    const plan = children.membership?.getSnapshot().context.unconfirmedSeed;
    return plan?.risk == null
      ? undefined
      : { survivor: plan.source?.taskId ?? null, hostsToKeepOff: [], possiblyAhead: [], logRisk: plan.risk };
  }
  return quorumLossOf(situationOf(context), context.survey, children.leaderWatch?.getSnapshot().context.statuses ?? []);
}
