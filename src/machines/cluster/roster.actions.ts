/** Derives the roster of the containers that may run kernels, and sends it to the child actors. */
import type { ContainerReport } from '../../domain/containers/container-reports.ts';
import { isSameRoster, mayRunKernels, type Roster } from '../../domain/jupyter/kernel-lease.ts';
import type { ClusterContext } from './context.ts';
import { avoidedByKernels } from './maintenance.actions.ts';
import { cluster } from './setup.ts';

export function rosterOf(context: ClusterContext): Roster {
  const { reports, stored, healthy, leader, commands, placement } = context;
  const avoided = avoidedByKernels(context);
  const isUsable = ({ taskId, phase }: ContainerReport): boolean =>
    taskId === leader?.taskId ? phase === 'member' || phase === 'joining' : phase === 'member' && healthy.includes(taskId);
  const reported = Object.values(reports)
    .filter(mayRunKernels)
    .map((report) => ({ ...report, accepts: isUsable(report) && !avoided.includes(report.taskId) }));
  // Kernels outlive the daemon, so a stored container counts until its statechart has reported.
  const unreported = stored.intents
    .filter(({ slot, etcdStarted }) => etcdStarted && reports[slot] === undefined)
    .map((intent) => ({ ...intent, accepts: false }));
  return {
    placement: commands.kernels ?? placement,
    // A container without an address was never provisioned, so it runs no kernel.
    hosts: [...reported, ...unreported].flatMap(({ taskId, address, accepts }) => (address === null ? [] : { taskId, address, accepts })),
  };
}

export const rosterActions = {
  /** Runs before the failover chart learns of a lost container, so that the next Jupyter can replace its kernels at once. */
  shareRoster: cluster.enqueueActions(({ context, enqueue }) => {
    const roster = rosterOf(context);
    if (isSameRoster(roster, context.roster)) return;
    enqueue.assign({ roster });
    for (const child of ['failover', 'roster', 'jobs']) enqueue.sendTo(child, { type: 'roster.changed', roster });
  }),

  shareRoute: cluster.enqueueActions(({ context, enqueue }) => {
    enqueue.sendTo('roster', { type: 'route.changed', taskId: context.route.container });
  }),
};
