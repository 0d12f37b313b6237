/** Records what the children observe. Each action changes the context and sends the updates that follow from the result in one step. */
import { rememberAddresses } from '../../domain/containers/addresses.ts';
import { folderProblems } from '../../domain/containers/share-marker.ts';
import { emptyNames } from '../../domain/containers/naming.ts';
import { isMemberOf } from '../../domain/etcd/membership.ts';
import { reported } from '../shared/report.ts';
import {
  childUpdates,
  leadershipUpdates,
  offersOfEmptyAgents,
  rolloutUpdates,
  rosterOf,
  rosterUpdates,
  watchUpdates,
  type Update,
} from './child-updates.ts';
import { containerId, interruptedBootstrapMembers, isFormed, type ClusterContext, type On } from './context.ts';
import { trackSuspects, trackUnconfirmed } from './lost-host.actions.ts';
import { reportInverseOffers } from './maintenance.actions.ts';
import { trackLaunchFailures } from './mesos.actions.ts';
import { cluster, enqueueWith, type EnqueueArgs } from './setup.ts';

type Changes = Partial<ClusterContext>;

function send({ enqueue }: EnqueueArgs, updates: readonly Update[]): void {
  for (const [child, event] of updates) enqueue.sendTo(child, event);
}

function updateChildren(args: EnqueueArgs, changes: Changes): void {
  const next = { ...args.context, ...changes };
  const accepted = offersOfEmptyAgents(next);
  args.enqueue.assign({ ...changes, roster: rosterOf(next), leaving: next.leaving.filter((offer) => !accepted.includes(offer)) });
  send(args, childUpdates(next));
  trackSuspects(args, next);
}

function updateLeadership(args: EnqueueArgs, changes: Changes): void {
  const next = { ...args.context, ...changes };
  args.enqueue.assign({ ...changes, roster: rosterOf(next) });
  if (changes.route !== undefined) send(args, [['roster', { type: 'route.changed', taskId: changes.route.container }]]);
  send(args, leadershipUpdates(next));
}

export const observationActions = {
  noteReport: enqueueWith((args, { report }: On<'container.changed'>) => {
    const { context } = args;
    const reports = { ...context.reports, [report.slot]: report };
    trackLaunchFailures(args, report);
    trackUnconfirmed(args, report);
    updateChildren(args, {
      reports,
      addresses: rememberAddresses(context.addresses, context.names, context.reports, report),
      // An earlier daemon may have begun a bootstrap. If an initial member has since died, use the initial members as the member list, so
      // that the cluster counts as formed and is repaired instead of bootstrapped again.
      listed: isFormed(context) ? context.listed : interruptedBootstrapMembers({ ...context, reports }),
    });
  }),

  noteHealthy: enqueueWith((args, { taskIds }: On<'members.healthy'>) => updateChildren(args, { healthy: taskIds })),

  /** Also notifies each unreachable or abandoned container that has no member any more, so that it can be fenced and replaced. */
  noteListed: enqueueWith((args, { listed }: On<'members.listed'>) => {
    // The membership chart answers each update with another list.
    if (JSON.stringify(listed) !== JSON.stringify(args.context.listed)) updateChildren(args, { listed });
    // A leader whose etcd has died is no longer polled, but it may have restarted.
    else if (args.context.leader === null) send(args, watchUpdates(args.context));
    for (const { slot, taskId, phase, address } of Object.values(args.context.reports)) {
      const isListed = address !== null && listed.some((member) => isMemberOf(member, { taskId, address }));
      if (!isListed && (phase === 'outOfReach' || phase === 'abandoned')) send(args, [[containerId(slot), { type: 'member.removed' }]]);
    }
  }),

  /** The marker chart repeats its verdicts, so each problem is reported only when it begins. */
  noteFolders: enqueueWith((args, { verdicts }: On<'folders.judged'>) => {
    const { folders, reports } = args.context;
    if (JSON.stringify(verdicts) === JSON.stringify(folders)) return;
    const known = folderProblems(folders, reports).map(({ sentence }) => sentence);
    for (const problem of folderProblems(verdicts, reports)) if (!known.includes(problem.sentence)) args.enqueue.emit(reported(problem));
    updateChildren(args, { folders: verdicts });
  }),

  /** The start of a window only updates an offer that is still held. Mesos does not rescind one that has been accepted. */
  noteInverseOffers: enqueueWith((args, { offers }: On<'agents.leaving'>) => {
    const announced = offers.filter(({ hasStarted }) => hasStarted !== true);
    const held = args.context.leaving.map((old) => offers.find(({ offerId, hasStarted }) => hasStarted && offerId === old.offerId) ?? old);
    reportInverseOffers(args, announced);
    updateChildren(args, { leaving: [...held, ...announced] });
  }),

  shareLoad: enqueueWith((args, event: On<'load.changed'>) => {
    const containers = Array.from({ length: args.context.size }, (_, slot): Update => [containerId(slot), event]);
    send(args, [...containers, ['failover', event], ['rollout', event], ['daemonLease', event]]);
    updateChildren(args, { isOverloaded: event.isOverloaded });
  }),

  /** Clears the hostnames and membership state once every member has died, so that a new etcd cluster can be bootstrapped. */
  forgetMembers: cluster.enqueueActions((args) => {
    const { context } = args;
    const living = Object.values(context.reports).filter(({ phase }) => phase !== 'lost');
    const addresses = Object.fromEntries(Object.entries(context.addresses).filter(([id]) => living.some(({ taskId }) => taskId === id)));
    send(args, [['membership', { type: 'members.dead' }]]);
    updateChildren(args, { names: emptyNames(context.size), addresses, leader: null, healthy: [], listed: [], published: {} });
  }),

  noteLeader: enqueueWith((args, { leader }: On<'leader.settled'>) => {
    send(args, [['snapshots', { type: 'etcd.identified', clusterId: leader.clusterId ?? '', leader: leader.taskId }]]);
    updateLeadership(args, { leader });
  }),

  noteRoute: enqueueWith((args, event: On<'service.exposed' | 'service.withdrawn'>) =>
    updateLeadership(args, { route: { epoch: event.epoch, container: 'taskId' in event ? event.taskId : null } }),
  ),

  shareLeadership: cluster.enqueueActions((args) => updateLeadership(args, {})),

  shareRoster: cluster.enqueueActions((args) => {
    args.enqueue.assign({ roster: rosterOf(args.context) });
    send(args, rosterUpdates(args.context));
  }),

  updateRollout: cluster.enqueueActions((args) => send(args, rolloutUpdates(args.context))),
};
