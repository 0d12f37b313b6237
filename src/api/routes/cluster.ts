import { sizes, type OperatorCommand } from '../../domain/changes/operator-commands.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';
import { clusterTags, statusSchema } from '../status-schema.ts';
import { kernelWaitMs } from './kernel-wait.ts';

export const getDescription = route({
  id: 'getDescription',
  method: 'GET',
  path: '/v1/openapi.json',
  summary: 'Get this description',
  response: s.record(s.raw({})),
});

export const getStatus = route({
  id: 'getStatus',
  method: 'GET',
  path: '/v1/status',
  summary: "Get the daemon's view of the cluster, with recent events",
  response: statusSchema,
});

const hostname = s.raw<string>({ type: 'string', minLength: 1 });

const orderFields: Readonly<Record<OperatorCommand['type'], Readonly<Record<string, s.Schema<unknown>>>>> = {
  'cluster.pause': {},
  'cluster.resume': {},
  'cluster.scale': { size: s.raw({ type: 'integer', minimum: sizes.least, maximum: sizes.most }), kernelWaitMs },
  'agent.drain': { hostname, kernelWaitMs },
  'agent.undrain': { hostname },
  'containers.spread': { kernelWaitMs },
  'member.replace': { taskId: s.string(), why: s.string('The reason, for the history') },
  'etcd.snapshot': {},
  'etcd.restore': { file: s.string() },
  'etcd.recover': {
    taskId: s.nullable(s.string('The member to force a new cluster from; null for the most up-to-date survivor')),
    shown: s.optional(
      s.described(
        s.object({ survivor: s.nullable(s.string()), possiblyAhead: s.array(s.string()) }),
        "From the status's quorumLoss. The recovery fails if it would use another survivor, or give up further members",
      ),
    ),
  },
};

export const sendOrder = route({
  id: 'sendOrder',
  method: 'POST',
  path: '/v1/orders',
  summary: 'Start an operation; the status shows its progress',
  request: s.raw<OperatorCommand>({
    ...s.object({ type: s.oneOf(...Object.keys(orderFields)) }).json,
    additionalProperties: true,
    oneOf: Object.entries(orderFields).map(([type, fields]) => s.object({ type: s.oneOf(type), ...fields }).json),
  }),
  response: s.object({ state: s.string(), tags: clusterTags, isTaken: s.boolean('False if the operation is not possible in this state') }),
});

/** Drops the fields that `sendOrder` tolerates, but does not know. */
export function withoutUnknownFields(command: OperatorCommand): OperatorCommand {
  const known = Object.entries(command).filter(([field]) => field === 'type' || Object.hasOwn(orderFields[command.type], field));
  return Object.fromEntries(known) as OperatorCommand;
}

export const tearDown = route({
  id: 'tearDown',
  method: 'POST',
  path: '/v1/tear-down',
  summary: 'Remove the framework and its containers without taking a snapshot; the daemon then exits',
  response: s.object({ warnings: s.optional(s.described(s.array(s.string()), 'For example, about a Calico policy that remains')) }),
});
