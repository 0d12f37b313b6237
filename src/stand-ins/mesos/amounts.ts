/** Converts resources to and from Mesos messages. Internally they have no allocation role; on output they are in Mesos's order. */
import type { Message } from '../../protocols/mesos/codec.ts';
import type { Resource } from '../../protocols/mesos/generated/messages.ts';
import { describeAmount } from '../../protocols/mesos/resources-text.ts';
import { resourcesOf, toMessages, type Resources } from '../../protocols/mesos/resources.ts';

/** Returns a message's `resources` without their allocation info. @throws {ResourceError} if they are invalid */
export function resourcesInMessage(message: Message): Resources {
  const resources = (message['resources'] as readonly Resource[] | undefined) ?? [];
  return resourcesOf(resources.map(withoutAllocation));
}

function withoutAllocation(resource: Resource): Resource {
  const { allocation_info: _, ...rest } = resource;
  return rest;
}

export interface ResourceFormat {
  /** The role to report in `allocation_info`. */
  readonly role?: string;
  /** Offers list ranges first; all other messages list them last. */
  readonly isRangesFirst?: boolean;
}

export function formatResources(resources: Resources, { role, isRangesFirst = false }: ResourceFormat = {}): readonly Resource[] {
  const allocation = role === undefined ? {} : { allocation_info: { role } };
  return toMessages(resources)
    .map((resource) => ({ ...resource, ...allocation }))
    .toSorted((a, b) => rank(a, isRangesFirst) - rank(b, isRangesFirst));
}

/** Formats resources for the v0 endpoints: keyed by name, with scalars as numbers and with ranges and sets as text. */
export function byName(resources: Resources): Message {
  const amounts: { [name: string]: unknown } = { disk: 0, mem: 0, gpus: 0, cpus: 0 };
  for (const resource of toMessages(resources)) {
    const { name, scalar } = resource;
    if (scalar === undefined) amounts[name] = describeAmount(resource);
    else amounts[name] = (Math.round(Number(amounts[name] ?? 0) * 1000) + Math.round(scalar.value * 1000)) / 1000;
  }
  return amounts;
}

const order = ['cpus', 'mem', 'disk', 'gpus'];

function rank({ name, scalar }: Resource, isRangesFirst: boolean): number {
  if (scalar === undefined) return isRangesFirst ? -1 : order.length + 1;
  return order.includes(name) ? order.indexOf(name) : order.length;
}
