/** Actions that span all containers: spawning their actors, forwarding their reports and authorizing kills. */
import { rememberAddresses } from '../../domain/containers/addresses.ts';
import {
  etcdEndpoints,
  isSeeding,
  presentNodes,
  sparedMembers,
  stillHealthy,
  wantedMembers,
} from '../../domain/containers/container-reports.ts';
import { canLose, isMemberOf, type ListedMember } from '../../domain/etcd/membership.ts';
import { emptyNames } from '../../domain/containers/naming.ts';
import { containerId, containerInputs, containerOf, interruptedBootstrapMembers, isFormed, votersOf, type On } from './context.ts';
import { graceMs } from './overload.actions.ts';
import { assignWith, cluster, enqueueWith } from './setup.ts';

export const containersActions = {
  /** Spawns one actor per slot. It adopts the slot's stored container if there is one, and launches a new one otherwise. */
  spawnContainers: cluster.enqueueActions(({ context, enqueue }) => {
    for (const input of containerInputs(context)) {
      enqueue.spawnChild('container', { id: containerId(input.slot), input });
    }
  }),

  noteReport: assignWith(({ context }, event: On<'container.changed'>) => {
    const reports = { ...context.reports, [event.report.slot]: event.report };
    return {
      reports,
      addresses: rememberAddresses(context.addresses, context.names, context.reports, event.report),
      // An earlier daemon may have begun a bootstrap. If an initial member has since died, use the initial members as the member list, so
      // that the cluster counts as formed and is repaired instead of bootstrapped again.
      listed: isFormed(context) ? context.listed : interruptedBootstrapMembers({ ...context, reports }),
    };
  }),

  /** Sends the current set of containers to every actor that depends on it. */
  broadcast: cluster.enqueueActions(({ context, enqueue }) => {
    const { reports, healthy, leader, listed } = context;
    const endpoints = etcdEndpoints(reports);
    enqueue.sendTo('membership', {
      type: 'members.wanted',
      wanted: wantedMembers(reports, healthy, isFormed(context)),
      spared: sparedMembers(reports, healthy, context.isOverloaded),
      endpoints: etcdEndpoints(reports, leader?.taskId),
      formed: isFormed(context),
    });
    if (endpoints.length > 0) enqueue.sendTo('leaderWatch', { type: 'members.changed', endpoints, voters: votersOf(context) });
    const nodes = presentNodes(reports, healthy);
    enqueue.sendTo('storage', { type: 'nodes.changed', nodes });
    // Healthy members come first: the others may lack acknowledged writes.
    const healthyFirst = nodes.toSorted((a, b) => Number(healthy.includes(b.taskId)) - Number(healthy.includes(a.taskId)));
    enqueue.sendTo('snapshots', { type: 'nodes.changed', nodes: healthyFirst });
    const voters = listed.flatMap(({ name, isLearner }) => (isLearner ? [] : [name]));
    enqueue.sendTo('snapshots', { type: 'etcd.observed', healthy, voters, isSeeding: isSeeding(reports, healthy, listed) });
  }),

  /** A Jupyter on an agent that is marked gone may still run, so the failover chart must stop it or wait for its serving lease to expire. */
  notifyContainerGone: enqueueWith(({ context, enqueue }, { report: { phase, taskId } }: On<'container.changed'>) => {
    if (phase === 'lost' && !context.markedGone.includes(taskId)) enqueue.sendTo('failover', { type: 'container.gone', taskId });
  }),

  /** Updates the leader watch's voter count from the member list. After a forced new cluster, the survivor alone is a majority. */
  sendVoters: cluster.enqueueActions(({ context, enqueue }) => {
    const endpoints = etcdEndpoints(context.reports);
    if (endpoints.length > 0) enqueue.sendTo('leaderWatch', { type: 'members.changed', endpoints, voters: votersOf(context) });
  }),

  /**
   * Authorizes the kill of each condemned container if etcd keeps its quorum without it. Before the cluster is formed, all are authorized.
   */
  grantKills: cluster.enqueueActions(({ context, enqueue }) => {
    const condemned = Object.values(context.reports).filter(({ phase }) => phase === 'condemned');
    const healthy = stillHealthy(context.reports, context.healthy);
    const leaving: string[] = [];
    for (const { slot, taskId } of condemned) {
      if (isFormed(context) && !canLose(context.listed, healthy, [...leaving, taskId])) continue;
      leaving.push(taskId);
      enqueue.sendTo(containerId(slot), { type: 'kill.granted' });
    }
  }),

  /** Notifies each unreachable or abandoned container that has no etcd member any more, so that it can be fenced and replaced. */
  notifyRemovedMembers: enqueueWith(({ context, enqueue }, { listed }: { listed: readonly ListedMember[] | null }) => {
    for (const { slot, taskId, phase, address, etcdStarted } of Object.values(context.reports)) {
      if (phase !== 'outOfReach' && phase !== 'abandoned') continue;
      // Without a fresh list, assume that a started etcd is a member: the initial members may have elected a leader unobserved.
      const mayBeMember =
        listed?.some((member) => address !== null && isMemberOf(member, { taskId, address })) ?? (isFormed(context) || etcdStarted);
      if (mayBeMember) continue;
      enqueue.sendTo(containerId(slot), { type: 'member.removed' });
    }
  }),

  condemn: enqueueWith(({ context, enqueue }, event: On<'service.condemn' | 'member.replace' | 'container.silent'>) => {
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

  /** Clears the hostnames and membership state once every member has died, so that a new etcd cluster can be bootstrapped. */
  forgetMembers: cluster.enqueueActions(({ context, enqueue }) => {
    const living = Object.values(context.reports).filter(({ phase }) => phase !== 'lost');
    const addresses = Object.fromEntries(Object.entries(context.addresses).filter(([id]) => living.some(({ taskId }) => taskId === id)));
    enqueue.assign({ names: emptyNames(context.size), addresses, leader: null, healthy: [], listed: [], published: {} });
    enqueue.sendTo('membership', { type: 'members.dead' });
  }),

  evictInitialMembers: enqueueWith(({ context, enqueue }, event: On<'membership.formationFailed'>) => {
    for (const { taskId, etcdStarted } of Object.values(context.reports)) {
      const target = containerOf(context, taskId);
      if (!etcdStarted || target === undefined || !event.taskIds.includes(taskId)) continue;
      enqueue.sendTo(target, { type: 'condemn', why: 'another initial member died before the first election' });
    }
  }),
};
