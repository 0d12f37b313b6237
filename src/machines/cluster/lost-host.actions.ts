/**
 * Handles a lost host without Mesos. A master reports an agent unreachable after 75 s, and a newly elected one after 10 minutes, so the
 * evidence comes from etcd.
 */
import { reportOfTask, stillHealthy, type ContainerReport } from '../../domain/containers/container-reports.ts';
import { canLose } from '../../domain/etcd/membership.ts';
import { limits } from '../shared/limits.ts';
import { containerId, type ClusterContext, type On } from './context.ts';
import { graceMs } from './overload.actions.ts';
import { cluster, enqueueWith, type EnqueueArgs } from './setup.ts';

const timerOf = (taskId: string): string => `unresponsive ${taskId}`;
const unconfirmedTimer = 'unconfirmed';

const isEvicted = ({ phase }: ContainerReport): boolean => phase === 'condemned' || phase === 'abandoned';

/** Containers whose etcd does not respond while the others form a quorum. One that is joining has its own deadline. */
function unresponsiveOf({ reports, healthy, listed }: ClusterContext): readonly string[] {
  const responding = stillHealthy(reports, healthy);
  if (!canLose(listed, responding, [])) return [];
  return Object.values(reports)
    .filter((report) => isEvicted(report) || (report.etcdStarted && ['launching', 'provisioning', 'member'].includes(report.phase)))
    .flatMap(({ taskId }) => (responding.includes(taskId) ? [] : taskId));
}

/** During an overload, the containers whose own deadlines are suspended. They are suspects, which bounds that suspension. */
function delayedOf({ isOverloaded, reports, healthy, listed }: ClusterContext): readonly string[] {
  if (!isOverloaded) return [];
  const isDelayed = ({ taskId, phase, etcdStarted }: ContainerReport): boolean => {
    const isStarting = phase === 'launching' || phase === 'provisioning';
    if (!etcdStarted) return isStarting;
    const isMissing = isStarting || phase === 'joining' || (phase === 'outOfReach' && !healthy.includes(taskId));
    return isMissing && canLose(listed, stillHealthy(reports, healthy), [taskId]);
  };
  return Object.values(reports).flatMap((report) => (isDelayed(report) ? report.taskId : []));
}

export const lostHostActions = {
  /** Once any grace has passed, first asks Mesos to kill the container, then stops waiting for the confirmation. */
  evictUnresponsive: enqueueWith(({ context, enqueue }, event: On<'member.unresponsive'>) => {
    if (!context.suspects.includes(event.taskId)) return;
    const report = reportOfTask(context.reports, event.taskId);
    if (report === undefined) return;
    const { forMs = limits.unresponsiveMs } = event;
    const problem = unresponsiveOf(context).includes(event.taskId) ? 'its etcd member has been unresponsive' : 'it has not been ready';
    const why = `${problem} for ${forMs / 1_000} s`;
    if (forMs >= graceMs(context, event.taskId))
      enqueue.sendTo(containerId(report.slot), isEvicted(report) ? { type: 'kill.unconfirmed' } : { type: 'condemn', why });
    enqueue.raise({ ...event, forMs: forMs + limits.killConfirmMs }, { id: timerOf(event.taskId), delay: 'killConfirmMs' });
  }),

  /**
   * Reconciles the unconfirmed tasks periodically, because a master sends no update if an agent returns before it counts as unreachable.
   * `routeTask` kills a task that still runs.
   */
  reconcileUnconfirmed: cluster.enqueueActions(({ context: { unconfirmed }, enqueue }) => {
    if (unconfirmed.length === 0) return;
    enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks: unconfirmed });
    enqueue.raise({ type: 'tasks.unconfirmed' }, { id: unconfirmedTimer, delay: 'reconcileTaskMs' });
  }),

  /** A terminal status means that the host is back, so it can take a container again. */
  dropConfirmedTask: enqueueWith(({ context, enqueue }, event: On<'task.changed'>) => {
    const { taskId, phase, isMarkedGone = false } = event.news;
    const unconfirmed = context.unconfirmed.filter((task) => task.taskId !== taskId);
    if (unconfirmed.length === context.unconfirmed.length || !(phase === 'ended' || phase === 'unknown' || isMarkedGone)) return;
    enqueue.assign({ unconfirmed });
    enqueue.raise({ type: 'containers.spread' });
    // Repeat the request later, because a cluster that is still being repaired ignores the first one.
    enqueue.raise({ type: 'containers.spread' }, { delay: 'reconcileTaskMs' });
  }),

  /** Asks Mesos for all tasks of the framework, which reveals those that an earlier daemon abandoned. */
  reconcileImplicitly: cluster.enqueueActions(({ enqueue }) => enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks: [] })),
};

/** Each suspect has a timer. One response, or the loss of the quorum, cancels it. */
export function trackSuspects({ enqueue }: EnqueueArgs, context: ClusterContext): void {
  const suspects = [...new Set([...unresponsiveOf(context), ...delayedOf(context)])];
  const changed = new Set(suspects).symmetricDifference(new Set(context.suspects));
  for (const taskId of changed) {
    enqueue.cancel(timerOf(taskId));
    if (suspects.includes(taskId)) enqueue.raise({ type: 'member.unresponsive', taskId }, { id: timerOf(taskId), delay: 'unresponsiveMs' });
  }
  if (changed.size > 0) enqueue.assign({ suspects });
}

/** A task is unconfirmed from when it is unreachable or abandoned until it is provisioned again or has a terminal status. */
export function trackUnconfirmed({ context, enqueue }: EnqueueArgs, { taskId, agentId, phase }: ContainerReport): void {
  const others = context.unconfirmed.filter((task) => task.taskId !== taskId);
  if (phase === 'provisioning') enqueue.assign({ unconfirmed: others });
  if (agentId === null || (phase !== 'abandoned' && phase !== 'outOfReach')) return;
  enqueue.assign({ unconfirmed: [...others, { taskId, agentId }] });
  enqueue.cancel(unconfirmedTimer);
  enqueue.raise({ type: 'tasks.unconfirmed' }, { id: unconfirmedTimer, delay: 'reconcileTaskMs' });
}
