import { managementStates } from '../domain/containers/disk-guard.ts';
import type { ElectionTimes } from '../domain/etcd/election-times.ts';
import type { Kernel, KernelWait } from '../domain/jupyter/kernels.ts';
import type { QuorumLoss } from '../domain/etcd/quorum-advice.ts';
import type { EtcdRestore, Snapshot } from '../domain/etcd/snapshots.ts';
import type { Standby } from '../domain/monitoring/standby.ts';
import type { ClusterStatus, ContainerStatus, EventLogEntry } from '../domain/monitoring/status.ts';
import type { ClusterTag, ContainerTag } from '../domain/monitoring/tags.ts';
import { backupStatus } from './routes/backups.ts';
import { jobsStatus } from './routes/jobs.ts';
import { appliedSchema, rolloutSchema } from './routes/rollout.ts';
import * as s from './schema.ts';

const timestamp = s.number('Milliseconds since the epoch');
const messages = (description: string): s.Schema<readonly string[]> => s.described(s.array(s.string()), description);

export const clusterTags = s.described(
  s.array(s.raw<ClusterTag>(s.string().json)),
  'Tags of the active states, such as paused, subscribed and quorumLost',
);

const snapshotSchema = s.object<Snapshot>({
  file: s.string(),
  revision: s.string(),
  takenAt: s.string('ISO 8601'),
  bytes: s.integer(),
  isFormer: s.boolean('Taken from a previous etcd cluster'),
  isUndo: s.optional(s.boolean('Taken just before a restore')),
});

const containerSchema = s.object<ContainerStatus>({
  name: s.nullable(s.string('Hostname; NAME-0 is the leader')),
  taskId: s.string(),
  state: s.string(),
  tags: s.described(s.array(s.raw<ContainerTag>(s.string().json)), 'Tags of the active states; member marks a voter in service'),
  agent: s.nullable(s.string()),
  address: s.nullable(s.string()),
  containerId: s.nullable(s.string()),
  etcdMember: s.oneOf('none', 'learner', 'follower', 'leader'),
  sinceMs: timestamp,
  kernels: s.optional(
    s.described(
      s.array(s.object<Kernel>({ id: s.string(), notebook: s.nullable(s.string()), busy: s.boolean('Whether a cell is executing') })),
      'Absent while unknown',
    ),
  ),
});

const eventSchema = s.raw<EventLogEntry>(
  s.object({
    code: s.string('Stable event code'),
    severity: s.oneOf('info', 'warning', 'error'),
    fields: s.record(s.raw({})),
    sentence: s.string('Text for people; may change between releases'),
    atMs: timestamp,
    times: s.integer('How often it occurred since firstMs'),
    firstMs: timestamp,
  }).json,
);

export const statusSchema = s.object<ClusterStatus>({
  name: s.string(),
  size: s.integer('Desired number of containers'),
  state: s.string('State path of the cluster statechart'),
  tags: clusterTags,
  whole: s.boolean('Whether the cluster is healthy'),
  url: s.optional(s.string("JupyterLab's URL, without the token")),
  isLocal: s.optional(s.boolean('Whether this is a local cluster')),
  hasLogins: s.optional(s.boolean('Present while logins are on')),
  host: s.optional(s.string("The daemon's host, if the cluster was installed with deploy")),
  frameworkId: s.nullable(s.string()),
  leader: s.nullable(s.string('Task id of the etcd leader')),
  containers: s.array(containerSchema),
  exposure: s.described(s.object({ epoch: s.integer(), container: s.nullable(s.string()) }), "The gateway's route"),
  decisions: s.described(s.array(eventSchema), 'Recent events, oldest first'),
  waitingFor: messages('Why the cluster is not healthy'),
  standby: s.optional(
    s.described(
      s.object<Standby>({ activeHost: s.nullable(s.string('Null if it is unknown')), activePid: s.integer() }),
      'Present while another daemon is active; the other fields then say nothing about the cluster',
    ),
  ),
  mesosRefusal: s.optional(s.string("The Mesos master's message, while it refuses the daemon")),
  quorumLoss: s.optional(
    s.object<QuorumLoss>({
      survivor: s.nullable(s.string('Task id of the member from which a recovery would force a new cluster')),
      revision: s.optional(s.string("The survivor's etcd revision")),
      fullDisk: s.optional(s.string("Which disk lacks how much space, if the survivor's is too full for a recovery")),
      hostsToKeepOff: messages('Hosts of the members that do not respond but may still run'),
      possiblyAhead: s.optional(messages('Task ids of the members that may have writes which the survivor, or else the snapshot, lacks')),
      logRisk: s.optional(s.string("Why the members' logs may lack writes, if all members have died")),
      isProvisional: s.optional(s.boolean('Present until all members have been polled')),
    }),
  ),
  distrusted: messages('Agents that are avoided, and why'),
  drained: s.optional(messages('Hostnames of drained agents')),
  electionTimes: s.object<ElectionTimes>({ heartbeatMs: s.number(), electionMs: s.number(), because: s.string() }),
  snapshots: s.described(s.array(snapshotSchema), 'etcd snapshots, newest first'),
  isSnapshotting: s.optional(s.boolean('Whether the list of snapshots may be outdated')),
  etcdRestore: s.optional(
    s.object<EtcdRestore>({
      snapshot: s.nullable(snapshotSchema),
      skipped: messages('Why newer snapshots were not used'),
      atMs: timestamp,
      ageMs: s.number(),
    }),
  ),
  isOverloaded: s.optional(s.boolean("Whether the daemon's host is overloaded")),
  isOnlyEtcdFull: s.optional(s.boolean("Whether etcd's full quota is the only problem")),
  management: s.optional(s.described(s.oneOf(...managementStates), 'Whether a container may be evicted')),
  backup: s.optional(backupStatus),
  jobs: s.optional(jobsStatus),
  egressWarnings: s.optional(s.described(s.array(s.string()), "About destinations that the cluster's own networks hide")),
  recheckError: s.optional(s.nullable(s.string('Why the last round of oidc-recheck failed'))),
  notifyErrors: s.optional(s.described(s.array(s.string()), 'What keeps notifications from arriving')),
  apiListenError: s.optional(s.string('Present while the daemon cannot listen on api-listen')),
  applied: s.optional(appliedSchema),
  rollout: s.optional(rolloutSchema),
  kernelWait: s.optional(
    s.described(
      s.object<KernelWait>({
        taskId: s.string(),
        cause: s.oneOf('drain', 'maintenance', 'scale_down', 'rebalance', 'rollout'),
        kernels: messages('The notebooks, jobs and programs that it waits for'),
        timeoutMs: s.optional(s.integer('Absent if the wait has no time limit')),
        isSaving: s.optional(s.boolean()),
        missingMib: s.optional(s.integer('Present while their variables do not fit on the share; 0 if the amount is unknown')),
      }),
      'Present while the planned removal of a container waits for its work, or for kernels that save their variables',
    ),
  ),
  starved: messages('Containers whose etcd waits for CPU'),
  inspector: s.nullable(s.string("The inspector's URL, without the token")),
  memoryBytes: s.integer("The daemon's resident memory"),
  pid: s.integer(),
  version: s.optional(s.string("The daemon's version of Regent")),
});
