/** Actions for Mesos: using or declining offers, and routing status updates to the container actors. */
import { afterAssignment, assignOffers } from '../../domain/mesos/offer-assignment.ts';
import { reportOfTask, type ContainerReport } from '../../domain/containers/container-reports.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { avoidedAgents, penaltyOf, noteOutcome, agentAvoidedEvent } from '../../domain/mesos/launch-failures.ts';
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import { isOnTrial } from '../../domain/changes/rollout.ts';
import { limits } from '../shared/limits.ts';
import { reported } from '../shared/report.ts';
import { containerId, isAgentUnconfirmed, specToLaunch, type On } from './context.ts';
import { isForeign } from './folders.ts';
import { isBeingDrained } from './maintenance.actions.ts';
import { assignWith, cluster, enqueueWith, type EnqueueArgs } from './setup.ts';

export const mesosActions = {
  holdOffers: assignWith(({ context }, { offers }: On<'offers.received'>) => ({ heldOffers: [...context.heldOffers, ...offers] })),

  /** Discards a rescinded offer, or all offers of a closed subscription. They are already invalid, so they are not declined. */
  dropOffers: enqueueWith(({ context, enqueue }, which: { offerId: string } | 'all') => {
    enqueue.assign({
      heldOffers: which === 'all' ? [] : context.heldOffers.filter(({ offerId }) => offerId !== which.offerId),
      // Mesos sends the inverse offers again on the next subscription.
      leaving: which === 'all' ? [] : context.leaving,
    });
    for (const { slot, phase } of Object.values(context.reports))
      if (phase === 'launching') enqueue.sendTo(containerId(slot), { type: 'offer.void', which });
  }),

  /** Reconciles the tasks on an agent that Mesos has lost, because their terminal status updates may have been lost too. */
  reconcileAgentTasks: enqueueWith(({ context, enqueue }, event: On<'agent.failed'>) => {
    const { agentId } = event;
    const there = Object.values(context.reports).filter((report) => report.agentId === agentId && report.phase !== 'wanted');
    if (there.length === 0) return;
    const hostname = there[0]?.hostname ?? agentId;
    enqueue.emit(reported(createEvent('agent.lost', { agent: hostname, taskIds: there.map(({ taskId }) => taskId) })));
    enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks: there.map(({ taskId }) => ({ taskId, agentId })) });
  }),

  /** Assigns the held offers and the new ones to the containers that need one, and declines the rest. */
  placeOffers: enqueueWith(({ context, enqueue }, received: { offers: readonly PlacementOffer[] }) => {
    const made = [...context.heldOffers, ...received.offers];
    if (made.length === 0) return;
    enqueue.assign({ heldOffers: [] });
    const isDrained = (offer: PlacementOffer): boolean => offer.isLeaving === true || isBeingDrained(context, offer);
    const isUnusable = (offer: PlacementOffer): boolean => isDrained(offer) || isAgentUnconfirmed(context, offer);
    const unusable = made.filter(isUnusable).map(({ offerId }) => offerId);
    if (unusable.length > 0)
      enqueue.sendTo('mesosSession', { type: 'offers.decline', offerIds: unusable, refuseSeconds: limits.refuseSeconds });
    const offers = made.filter((offer) => !isUnusable(offer));
    if (offers.length === 0) return;
    const spec = specToLaunch(context);
    const { chosen, tooSmall, idle, shortage, isObstructed } = assignOffers(context.reports, spec, offers, (agentId) =>
      penaltyOf(context.launchFailures, agentId),
    );
    for (const { slot, offer } of chosen) {
      enqueue.sendTo(containerId(slot), { type: 'offer.assigned', offer, spec });
    }
    if (chosen.length > 0) enqueue.assign({ reports: afterAssignment(context.reports, chosen) });
    if (tooSmall.length > 0) {
      enqueue.sendTo('mesosSession', { type: 'offers.decline', offerIds: tooSmall, refuseSeconds: limits.refuseSeconds });
    }
    if (idle.length > 0) {
      enqueue.sendTo('mesosSession', { type: 'offers.decline', offerIds: idle, refuseSeconds: limits.refuseIdleSeconds });
      enqueue.sendTo('mesosSession', { type: 'offers.suppress' });
    }
    if (shortage !== context.shortage) {
      enqueue.assign({ shortage });
      const code = isObstructed ? 'mesos.agents_unsafe' : 'mesos.resources_insufficient';
      if (shortage !== '') enqueue.emit(reported(createEvent(code, { reason: shortage })));
    }
  }),

  readmitAgents: cluster.enqueueActions(({ context, enqueue }) => {
    const names = avoidedAgents(context.launchFailures).map((agentId) => context.launchFailures[agentId]?.hostname ?? agentId);
    enqueue.assign({ launchFailures: {} });
    enqueue.emit(reported(createEvent('agent.readmitted', { agents: names })));
  }),

  returnOffer: enqueueWith(({ enqueue }, { offerId }: On<'offer.unused'>) =>
    enqueue.sendTo('mesosSession', { type: 'offers.decline', offerIds: [offerId], refuseSeconds: 0 }),
  ),

  routeTask: enqueueWith(({ context, enqueue }, event: On<'task.changed'>) => {
    const report = reportOfTask(context.reports, event.news.taskId);
    // An abandoned task may return with its agent before its replacement launches. No actor owns it then, so it is killed as an orphan.
    if (report !== undefined && report.phase !== 'wanted' && report.phase !== 'lost') {
      const { missingContainerizer: containerizer } = event.news;
      if (containerizer !== undefined)
        enqueue.emit(
          reported(createEvent('agent.containerizer_missing', { agent: report.hostname ?? report.agentId ?? '', containerizer })),
        );
      enqueue.sendTo(containerId(report.slot), { type: 'task.changed', news: event.news });
    } else if (event.news.phase === 'running' || event.news.phase === 'starting') {
      enqueue.emit(reported(createEvent('mesos.orphan_killed', { taskId: event.news.taskId })));
      enqueue.sendTo('mesosSession', { type: 'task.kill', taskId: event.news.taskId, agentId: null });
    }
  }),

  reconcileTask: enqueueWith(({ enqueue }, event: On<'container.doubtful'>) => {
    enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks: [{ taskId: event.taskId, agentId: event.agentId }] });
    if (event.offerId !== null) enqueue.sendTo('mesosSession', { type: 'offers.decline', offerIds: [event.offerId], refuseSeconds: 0 });
  }),

  /** Reconciles the known tasks explicitly, then implicitly (with an empty list) to discover unknown ones. */
  reconcile: cluster.enqueueActions(({ context, enqueue }) => {
    // A container that failed to store its launch has no agent until its next offer. Mesos reports its task as unknown.
    const tasks = Object.values(context.reports)
      .filter(({ phase }) => phase !== 'wanted')
      .map(({ taskId, agentId }) => ({ taskId, agentId: agentId ?? '' }));
    if (tasks.length > 0) enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks });
    enqueue.sendTo('mesosSession', { type: 'tasks.reconcile', tasks: [] });
    if (Object.values(context.reports).some(({ phase }) => phase === 'wanted')) {
      enqueue.sendTo('mesosSession', { type: 'offers.revive' });
    }
  }),
};

/** Tracks launch failures per agent. The context has the slot's previous report, which shows whether the container became a member. */
export function trackLaunchFailures({ context, enqueue }: EnqueueArgs, report: ContainerReport): void {
  const before = context.reports[report.slot];
  const lacksShare = isForeign(context, report.taskId);
  // A failure to join a cluster that has no leader is not the agent's fault.
  if (!lacksShare && before?.phase === 'joining' && report.phase !== 'member' && context.leader === null) return;
  // Neither is the failure of a container that runs a rollout's unproven spec.
  if (!lacksShare && isOnTrial(context.rollout, before?.taskId === report.taskId ? { ...before, ...report } : report)) return;
  const launchFailures = noteOutcome(context.launchFailures, before, report);
  if (launchFailures === context.launchFailures) return;
  enqueue.assign({ launchFailures });
  const known = avoidedAgents(context.launchFailures);
  for (const agentId of avoidedAgents(launchFailures)) {
    const failure = launchFailures[agentId];
    if (failure !== undefined && !known.includes(agentId)) enqueue.emit(reported(agentAvoidedEvent(failure)));
  }
}
