/** Implements the `MesosScheduler` port with the Mesos client: translates statechart commands and Mesos events. */
import { explainFirstUpdate } from '../../domain/mesos/missing-containerizer.ts';
import type { SubscriptionCommand, SubscriptionEvent } from '../../domain/mesos/observations.ts';
import type { Containerizer } from '../../domain/mesos/task-info.ts';
import type { MesosScheduler, TaskInfo } from '../../ports/mesos.ts';
import * as calls from '../../protocols/mesos/calls.ts';
import type { SchedulerCall, SchedulerEvent, TaskInfo as TaskInfoMessage } from '../../protocols/mesos/generated/messages.ts';
import { countableOf, resourcesOf, take, toMessages, toThousandths, unreserved, type Resources } from '../../protocols/mesos/resources.ts';
import { createMesosClient, type MesosClientOptions } from './client.ts';
import { toInverseOffer, toSubscriptionEvents } from './events.ts';
import { deferInverseOffers } from './maintenance.ts';
import { CallRefusedError } from './subscription.ts';
import { errorMessageOf } from '../../domain/errors.ts';

/** The grace period is short, because a container has nothing to save and its replacement is waiting. It lets etcd transfer leadership. */
const killGraceMs = 1_000;

export function createMesosScheduler(options: MesosClientOptions): MesosScheduler {
  const client = createMesosClient(options);
  /** The resources of this subscription's outstanding offers, by offer id. */
  const offered = new Map<string, Resources>();
  const trackOffers = ({ type, offers, rescind }: SchedulerEvent): void => {
    if (type === 'SUBSCRIBED') offered.clear();
    for (const { id, resources = [] } of offers?.offers ?? []) offered.set(id.value, countableOf(resources));
    if (rescind !== undefined) offered.delete(rescind.offer_id.value);
  };
  /** The containerizers of the launched tasks that have had no status update yet, by task id. */
  const launched = new Map<string, Containerizer>();
  const explain = (event: SubscriptionEvent): SubscriptionEvent => {
    if (event.type !== 'mesos.update') return event;
    const containerizer = launched.get(event.news.taskId);
    // The master's answer to a reconciliation can precede the agent's first update.
    if (containerizer === undefined || event.news.why.startsWith('TASK_STAGING')) return event;
    launched.delete(event.news.taskId);
    return { ...event, news: explainFirstUpdate(event.news, containerizer) };
  };

  return {
    subscribe({ frameworkId }, onEvent) {
      const announcer = deferInverseOffers((offer, hasStarted) => toInverseOffer(offer, hasStarted).forEach(onEvent));
      const subscription = client.subscribe({ frameworkId }, (news) => {
        switch (news.type) {
          case 'masterFound':
            return onEvent({ type: 'mesos.masterFound', url: new URL(news.url).origin });
          case 'mastersKnown':
            return onEvent({ type: 'mesos.mastersKnown', urls: news.urls });
          case 'event':
            trackOffers(news.event);
            announcer.hear(news.event);
            for (const event of toSubscriptionEvents(news.event)) onEvent(explain(event));
            return;
          case 'heartbeatMissed':
            return onEvent({ type: 'mesos.heartbeatMissed', forMs: news.forMs });
          case 'heardAgain':
            return onEvent({ type: 'mesos.heardAgain' });
          case 'notAcknowledged':
            return onEvent(refusalIn(news.error) ?? { type: 'mesos.callFailed', call: 'ACKNOWLEDGE', why: news.error.message });
          case 'ended':
            announcer.forget();
            return onEvent(refusalIn(news.error) ?? { type: 'mesos.disconnected', why: news.error.message });
        }
      });
      let isClosed = false;
      return {
        send(command) {
          if (command.type === 'offers.decline') for (const offerId of command.offerIds) offered.delete(offerId);
          const call = toCall(command);
          void subscription.call(call).catch((error: unknown) => {
            if (!isClosed) onEvent(refusalIn(error) ?? { type: 'mesos.callFailed', call: String(call.type), why: errorMessageOf(error) });
          });
        },
        close() {
          isClosed = true;
          announcer.forget();
          subscription.close();
        },
      };
    },
    async launch(offerId: string, task: TaskInfo) {
      const info = matchOffer(task as TaskInfoMessage, offered.get(offerId));
      offered.delete(offerId);
      if (info.container !== undefined) launched.set(info.task_id.value, info.container.type === 'DOCKER' ? 'docker' : 'mesos');
      // A refusal time of 0 lets Mesos offer the leftover resources again at once, for the next container.
      await client.call(calls.accept([offerId], [calls.launch([info])], 0));
    },
    kill: (taskId, agentId) => client.call(calls.kill(taskId, agentId, killGraceMs)),
    teardown: () => client.call(calls.teardown()),
    close: () => client.close(),
  };
}

function refusalIn(error: unknown): SubscriptionEvent | null {
  return error instanceof CallRefusedError && error.refusal !== null ? { type: 'mesos.error', message: error.refusal } : null;
}

/**
 * Rewrites the task's resources to match the offer. Reserved resources, and those of one of several roles, must be requested exactly as
 * offered. If none are reserved, the master infers the allocation.
 */
function matchOffer(task: TaskInfoMessage, resources: Resources | undefined): TaskInfoMessage {
  if (resources === undefined || unreserved(resources).size === resources.size) return task;
  const taken = (task.resources ?? []).map((wanted) =>
    wanted.scalar === undefined ? resourcesOf([wanted]) : take(resources, wanted.name, toThousandths(wanted.scalar.value)),
  );
  // If the offer is too small, send the task unchanged: the master's error is more precise than ours would be.
  return taken.includes(null) ? task : { ...task, resources: taken.flatMap((each) => (each === null ? [] : toMessages(each))) };
}

function toCall(command: SubscriptionCommand): SchedulerCall {
  switch (command.type) {
    case 'offers.decline':
      return calls.decline(command.offerIds, command.refuseSeconds);
    case 'agents.release':
      return calls.acceptInverseOffers(command.offerIds);
    case 'offers.revive':
      return calls.revive();
    case 'offers.suppress':
      return calls.suppress();
    case 'tasks.reconcile':
      return calls.reconcile(command.tasks);
    case 'task.kill':
      return calls.kill(command.taskId, command.agentId, killGraceMs);
  }
}
