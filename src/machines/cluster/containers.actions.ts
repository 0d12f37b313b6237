/**
 * Actions that span all containers: spawning their actors, and requesting their eviction.
 *
 * An actor belongs to a slot, not to a task: XState retains data for every id ever spawned, and operators follow slots.
 */
import { stillHealthy } from '../../domain/containers/container-reports.ts';
import { canLose } from '../../domain/etcd/membership.ts';
import { containerId, containerInputs, containerOf, type On } from './context.ts';
import { graceMs } from './overload.actions.ts';
import { cluster, enqueueWith } from './setup.ts';

export const containersActions = {
  /** Spawns one actor per slot. It adopts the slot's stored container if there is one, and launches a new one otherwise. */
  spawnContainers: cluster.enqueueActions(({ context, enqueue }) => {
    for (const input of containerInputs(context)) {
      enqueue.spawnChild('container', { id: containerId(input.slot), input });
    }
  }),

  requestEviction: enqueueWith(({ context, enqueue }, event: On<'service.condemn' | 'member.replace' | 'container.silent'>) => {
    const target = containerOf(context, event.taskId);
    if (target !== undefined) enqueue.sendTo(target, { type: 'condemn', why: event.why });
    // No actor owns this container, because it died while no daemon was running. The failover chart must stop waiting for it.
    else if (!context.markedGone.includes(event.taskId)) enqueue.sendTo('failover', { type: 'container.gone', taskId: event.taskId });
  }),

  /** Evicts a leader that the other members follow but the daemon cannot reach. The gateways next to the daemon cannot reach it either. */
  evictUnresponsiveLeader: enqueueWith(({ context, enqueue }, event: On<'leader.silent'>) => {
    const { name } = context.listed.find(({ id }) => id === event.memberId) ?? {};
    const target = name === undefined ? undefined : containerOf(context, name);
    if (name === undefined || target === undefined || !canLose(context.listed, stillHealthy(context.reports, context.healthy), [name]))
      return;
    // It is also a suspect, and is evicted as such after its grace.
    if (graceMs(context, name) > 0) return;
    enqueue.sendTo(target, {
      type: 'condemn',
      why: 'it leads etcd but does not respond to the daemon',
    });
  }),

  /** Mesos kills all tasks of a removed framework. This closes the route and makes each container wait for its task to exit. */
  stopWithFramework: enqueueWith(({ context, enqueue }, event: On<'session.removed'>) => {
    const { container } = context.route;
    enqueue.sendTo('failover', { type: 'leader.changed', leader: null });
    if (container !== null) enqueue.sendTo('failover', { type: 'jupyter.died', taskId: container });
    for (const { slot } of Object.values(context.reports))
      enqueue.sendTo(containerId(slot), { type: 'framework.removed', why: `its framework was removed from Mesos: ${event.why}` });
  }),

  /** Makes the failover chart close the route, even one that an earlier daemon opened. The routed container must be known to be dead. */
  closeRouteToDeadHost: cluster.enqueueActions(({ context, enqueue }) => {
    const { container } = context.route;
    if (container !== null) enqueue.sendTo('failover', { type: 'container.gone', taskId: container });
  }),

  /** A survey has just found them empty, so they need no quorum of the others. */
  evictInitialMembers: enqueueWith(({ context, enqueue }, event: On<'membership.formationFailed'>) => {
    for (const { taskId, etcdStarted } of Object.values(context.reports)) {
      const target = containerOf(context, taskId);
      if (!etcdStarted || target === undefined || !event.taskIds.includes(taskId)) continue;
      enqueue.sendTo(target, { type: 'condemn', why: 'another initial member died before the first election' });
      enqueue.sendTo(target, { type: 'kill.granted' });
    }
  }),
};
