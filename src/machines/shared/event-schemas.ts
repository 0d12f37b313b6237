/**
 * JSON Schemas of the events that the inspector's control may send. Statecharts do not validate events at run time, so a malformed one
 * would crash the daemon. `cluster.tearDown`, the results of acquiring the daemon lease, and the events that change the image or other
 * settings are deliberately omitted, so that the inspector cannot send them.
 */
import { folderVerdicts } from '../../domain/containers/share-marker.ts';
import { removalCauses } from '../../domain/events/container.ts';
import { kernelPlacements } from '../../domain/jupyter/kernels.ts';
import type { SubscriptionCommand, SubscriptionEvent } from '../../domain/mesos/observations.ts';
import type { ClusterEvent } from '../cluster/context.ts';
import type {
  ClusterToContainer,
  ClusterToFailover,
  ClusterToMarker,
  ClusterToMembership,
  ClusterToRecovery,
  ClusterToRoster,
  ClusterToSnapshots,
  ClusterToStorage,
  ClusterToWatch,
  ContainerToNodeWatch,
  NodeWatchToContainer,
  PressureFailed,
  PressureMeasured,
} from './events.ts';

type KnownEvent =
  | ClusterEvent
  | PressureMeasured
  | PressureFailed
  | ClusterToContainer
  | ClusterToFailover
  | ClusterToMarker
  | ClusterToMembership
  | ClusterToRecovery
  | ClusterToRoster
  | ClusterToSnapshots
  | ClusterToStorage
  | ClusterToWatch
  | ContainerToNodeWatch
  | NodeWatchToContainer
  | SubscriptionCommand
  | SubscriptionEvent
  | { type: 'connection.lost'; why: string }
  | { type: 'tended'; cpuWaitMsPerS: number | null };

/** Makes the type check fail if an event or one of its fields has no schema. */
type Fields = {
  readonly [
    Event in KnownEvent as Exclude<
      Event['type'],
      'cluster.tearDown' | `rollout.${string}` | `lease.${string}` | 'daemon.logLevel' | 'daemon.egress' | 'kernels.place'
    >
  ]: {
    readonly [
      Field in Exclude<keyof Event, 'type' | 'cause' | 'spec' | 'kernelWaitMs' | 'isUrgent' | 'isOverdue' | 'forMs' | 'isRefused' | 'shown'>
    ]: object;
  };
};

const text = { type: 'string' };
const flag = { type: 'boolean' };
const amount = { type: 'number', minimum: 0 };
const count = { type: 'integer', minimum: 0 };
const orNull = (schema: object): object => ({ anyOf: [schema, { type: 'null' }] });
const oneOf = (...values: readonly string[]): object => ({ enum: values });
const list = (items: object): object => ({ type: 'array', items });
const record = (properties: Readonly<Record<string, object>>, optional: Readonly<Record<string, object>> = {}): object => ({
  type: 'object',
  properties: { ...properties, ...optional },
  required: Object.keys(properties),
  additionalProperties: false,
});

const node = record({ taskId: text, address: text });
const offer = record(
  {
    offerId: text,
    agentId: text,
    hostname: text,
    cpusMillis: count,
    memMillis: count,
    attributes: { type: 'object', additionalProperties: text },
  },
  { isLeaving: flag, obstacle: text },
);
const inverseOffers = list(record({ offerId: text, agentId: text }, { hasStarted: { const: true } }));
const news = record(
  {
    taskId: text,
    phase: oneOf('starting', 'running', 'ended', 'unreachable', 'unknown'),
    why: text,
    address: orNull(text),
    containerId: orNull(text),
  },
  { isMarkedGone: flag, missingContainerizer: oneOf('docker', 'mesos') },
);
const report = record({
  slot: count,
  taskId: text,
  phase: oneOf('wanted', 'launching', 'provisioning', 'joining', 'member', 'ending', 'outOfReach', 'condemned', 'abandoned', 'lost'),
  agentId: orNull(text),
  hostname: orNull(text),
  address: orNull(text),
  containerId: orNull(text),
  replaces: orNull(text),
  etcdStarted: flag,
  why: text,
});

const fields: Fields = {
  'agent.drain': { hostname: text },
  'agent.failed': { agentId: text },
  'agent.staying': { offerId: text },
  'agent.undrain': { hostname: text },
  'agents.leaving': { offers: inverseOffers },
  'cluster.pause': {},
  'cluster.resume': {},
  'cluster.scale': { size: count },
  condemn: { why: text },
  'connection.lost': { why: text },
  'container.changed': { report },
  'container.died': { taskId: text, service: text },
  'container.doubtful': { taskId: text, agentId: text, offerId: orNull(text) },
  'container.gone': { taskId: text },
  'containers.spread': {},
  'container.slow': { taskId: text, isSlow: flag },
  'container.silent': { taskId: text, why: text },
  'cpu.short': { waitMsPerS: orNull(amount) },
  'daemon.deposed': { why: text },
  decision: { sentence: text },
  'etcd.start': { initialCluster: text, initialClusterState: oneOf('new', 'existing') },
  'etcd.died': { taskId: text },
  'etcd.identified': { clusterId: text, leader: text },
  'etcd.observed': { healthy: list(text), voters: list(text), isSeeding: flag },
  'etcd.recover': { taskId: orNull(text) },
  'etcd.restore': { file: text },
  'etcd.snapshot': {},
  'framework.removed': { why: text },
  'jupyter.allowed': {},
  'jupyter.died': { taskId: text },
  'jupyter.exposed': {},
  'jupyter.forbidden': {},
  'jupyter.withdrawn': {},
  'kernel.ended': { notebook: text, outOfMemory: orNull(flag) },
  'kernels.awaited': { kernels: list(text) },
  'kernels.listed': { kernels: list(record({ id: text, notebook: orNull(text), busy: flag })) },
  'kill.granted': {},
  'kill.unconfirmed': {},
  'agents.release': { offerIds: list(text) },
  'leader.changed': { leader: orNull(node) },
  'leader.gained': {},
  'leader.lost': {},
  'leader.settled': { leader: record({ taskId: text, memberId: text, raftTerm: text }, { clusterId: text }) },
  'leader.silent': { memberId: text },
  'leader.switchover': { taskId: orNull(text), why: text },
  'leader.vanished': { why: text },
  'load.changed': { isOverloaded: flag },
  'member.joined': {},
  'member.removed': {},
  'member.replace': { taskId: text, why: text },
  'member.start': { taskId: text, initialCluster: text },
  'member.responding': {},
  'member.unresponsive': { taskId: text },
  'members.changed': { endpoints: list(node), voters: count },
  'members.dead': {},
  'members.healthy': { taskIds: list(text) },
  'members.listed': { listed: list(record({ id: text, name: text, peerUrls: list(text), isLearner: flag })) },
  'members.wanted': {
    wanted: list(record({ taskId: text, address: text, started: flag, healthy: flag }, { isSilent: { const: true } })),
    spared: list(record({ taskId: text, address: text, healthy: flag })),
    endpoints: list(node),
    formed: flag,
  },
  'membership.bootstrap': { taskIds: list(text), initialCluster: text },
  'membership.changing': {},
  'membership.formationFailed': { taskIds: list(text) },
  'membership.whole': { voters: count },
  'mesos.callFailed': { call: text, why: text },
  'mesos.disconnected': { why: text },
  'mesos.error': { message: text },
  'mesos.failure': { agentId: text },
  'mesos.heardAgain': {},
  'mesos.heartbeatMissed': { forMs: count },
  'mesos.inverseOffers': { offers: inverseOffers },
  'mesos.masterFound': { url: text },
  'mesos.mastersKnown': { urls: list(text) },
  'mesos.offers': { offers: list(offer) },
  'mesos.rescind': { offerId: text },
  'mesos.rescindInverse': { offerId: text },
  'mesos.subscribed': { frameworkId: text },
  'mesos.update': { news },
  'node.silent': { why: text },
  'clients.changed': { clients: list(record({ taskId: text, address: text, agent: text, isMember: flag })) },
  'folders.judged': { verdicts: { type: 'object', additionalProperties: oneOf(...folderVerdicts) } },
  'nodes.changed': { nodes: list(node) },
  'offer.assigned': { offer },
  'offer.rescinded': { offerId: text },
  'offer.unused': { offerId: text },
  'offer.void': { which: { anyOf: [record({ offerId: text }), { const: 'all' }] } },
  'offers.decline': { offerIds: list(text), refuseSeconds: amount },
  'offers.received': { offers: list(offer) },
  'offers.revive': {},
  'offers.suppress': {},
  'pressure.failed': { error: text },
  'pressure.measured': { resource: oneOf('cpu', 'disk'), waitMsPerS: amount, isSevere: flag },
  'quorum.lost': {},
  'quorum.regained': {},
  'roster.changed': {
    roster: record({ placement: oneOf(...kernelPlacements), hosts: list(record({ taskId: text, address: text, accepts: flag })) }),
  },
  'route.changed': { taskId: orNull(text) },
  'service.condemn': { taskId: text, why: text },
  'service.died': { service: text, wanted: flag },
  'service.exposed': { taskId: text, epoch: count },
  'service.silent': { taskId: text },
  'service.withdrawn': { epoch: count },
  'session.failedOver': { why: text },
  'session.lost': { why: text },
  'session.removed': { why: text },
  'session.subscribed': { frameworkId: text },
  'snapshots.kept': { kept: list(record({ file: text, revision: text, takenAt: text, bytes: count, isFormer: flag })) },
  'storage.changed': { available: flag, why: text },
  'task.changed': { news },
  'task.kill': { taskId: text, agentId: orNull(text) },
  tended: { cpuWaitMsPerS: orNull(amount) },
  'tasks.unconfirmed': {},
  'tasks.reconcile': { tasks: list(record({ taskId: text, agentId: text })) },
};

const optionalFields: Readonly<Record<string, Readonly<Record<string, object>>>> = {
  condemn: { cause: oneOf(...removalCauses), isRefused: flag },
  'container.silent': { isOverdue: flag },
  'member.unresponsive': { forMs: count },
  'node.silent': { isOverdue: flag },
  'session.lost': { isRefused: flag },
};

/** The schemas, by event type. */
export const eventSchemas: Readonly<Record<string, object>> = Object.fromEntries(
  Object.entries(fields).map(([type, properties]) => [type, record({ type: { const: type }, ...properties }, optionalFields[type])]),
);
