/** Translates Mesos messages into statechart events, so that no Mesos type gets past this adapter. */
import { explainExitStatus } from '../../domain/containers/exit-status.ts';
import type { SubscriptionEvent, TaskStatusUpdate } from '../../domain/mesos/observations.ts';
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import { classifyTaskState } from '../../domain/mesos/task-states.ts';
import type { InverseOffer, Offer, SchedulerEvent, TaskStatus } from '../../protocols/mesos/generated/messages.ts';
import { countableOf, thousandthsOf } from '../../protocols/mesos/resources.ts';
import { tryJson } from '../../util/json.ts';
import { msUntilEvacuation } from './maintenance.ts';

/**
 * Converts a Mesos message to statechart events. Returns no events for a message that no statechart needs. Inverse offers are reported
 * later, by maintenance.ts.
 */
export function toSubscriptionEvents(message: SchedulerEvent): readonly SubscriptionEvent[] {
  switch (message.type) {
    case 'SUBSCRIBED':
      return message.subscribed === undefined ? [] : [{ type: 'mesos.subscribed', frameworkId: message.subscribed.framework_id.value }];
    case 'OFFERS':
      return [{ type: 'mesos.offers', offers: (message.offers?.offers ?? []).map(toOffer) }];
    case 'RESCIND':
      return message.rescind === undefined ? [] : [{ type: 'mesos.rescind', offerId: message.rescind.offer_id.value }];
    case 'RESCIND_INVERSE_OFFER':
      return message.rescind_inverse_offer === undefined
        ? []
        : [{ type: 'mesos.rescindInverse', offerId: message.rescind_inverse_offer.inverse_offer_id.value }];
    case 'UPDATE':
      return message.update === undefined ? [] : [{ type: 'mesos.update', news: toTaskUpdate(message.update.status) }];
    case 'FAILURE':
      // With an executor id, FAILURE means that this executor exited, not that its agent failed.
      return message.failure?.agent_id === undefined || message.failure.executor_id !== undefined
        ? []
        : [{ type: 'mesos.failure', agentId: message.failure.agent_id.value }];
    case 'ERROR':
      return message.error === undefined ? [] : [{ type: 'mesos.error', message: message.error.message }];
    default:
      return [];
  }
}

/** Converts an inverse offer to an event. One without an agent is ignored, because it identifies none of Regent's containers. */
export function toInverseOffer({ id, agent_id }: InverseOffer, hasStarted: boolean): readonly SubscriptionEvent[] {
  return agent_id === undefined
    ? []
    : [{ type: 'mesos.inverseOffers', offers: [{ offerId: id.value, agentId: agent_id.value, ...(hasStarted && { hasStarted }) }] }];
}

function toOffer({ id, agent_id, hostname, resources = [], attributes = [], unavailability }: Offer): PlacementOffer {
  const offered = countableOf(resources);
  return {
    offerId: id.value,
    agentId: agent_id.value,
    hostname,
    cpusMillis: thousandthsOf(offered, 'cpus'),
    memMillis: thousandthsOf(offered, 'mem'),
    attributes: Object.fromEntries(attributes.map(({ name, text, scalar }) => [name, text?.value ?? String(scalar?.value ?? '')])),
    ...(unavailability !== undefined && msUntilEvacuation(unavailability, Date.now()) <= 0 && { isLeaving: true }),
  };
}

function toTaskUpdate(status: TaskStatus): TaskStatusUpdate {
  const address = status.container_status?.network_infos
    ?.flatMap(({ ip_addresses = [] }) => ip_addresses)
    .find(({ ip_address }) => ip_address !== undefined)?.ip_address;
  const summary = [status.state, status.reason].filter((part) => part !== undefined).join(', ');
  return {
    taskId: status.task_id.value,
    ...classifyTaskState(String(status.state)),
    why: status.message === undefined || status.message === '' ? summary : `${summary}: ${explainExitStatus(status.message)}`,
    address: address ?? null,
    containerId: containerIdOf(status),
  };
}

/**
 * The container's id on its agent: Docker's id under the Docker containerizer, otherwise Mesos' own. Only an executor's TASK_RUNNING
 * distinguishes the two: Docker's executor always includes `data`, whereas updates from a master never do.
 */
function containerIdOf({ state, source, data, container_status }: TaskStatus): string | null {
  if (data !== undefined) return dockerIdOf(data);
  return state === 'TASK_RUNNING' && source === 'SOURCE_EXECUTOR' ? (container_status?.container_id?.value ?? null) : null;
}

/** Extracts Docker's container id from the `docker inspect` output in a Docker task's TASK_RUNNING. */
export function dockerIdOf(data: string): string | null {
  const inspected = tryJson(Buffer.from(data, 'base64').toString('utf8'));
  const id = Array.isArray(inspected) ? (inspected[0] as { Id?: unknown } | undefined)?.Id : undefined;
  return typeof id === 'string' ? id : null;
}
