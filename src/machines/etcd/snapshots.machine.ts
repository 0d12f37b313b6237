/**
 * Takes snapshots of the cluster etcd: when the newest is too old or belongs to a previous etcd cluster, on an operator's request, and
 * before a restore. A failed snapshot does not affect the cluster.
 */
import { assign, not, sendParent, setup } from 'xstate';
import { createEvent, type RegentEvent } from '../../domain/events/catalog.ts';
import type { ReachableNode } from '../../domain/mesos/observations.ts';
import type { SnapshotCommand } from '../../domain/changes/operator-commands.ts';
import type { Snapshot } from '../../domain/etcd/snapshots.ts';
import { delaysOf, retryState } from '../shared/delays.ts';
import type { ClusterToSnapshots, SnapshotsToCluster } from '../shared/events.ts';
import { limits } from '../shared/limits.ts';
import { required, withEvent } from '../shared/params.ts';
import { reported, reportError, reportTimeout, timedOut } from '../shared/report.ts';
import { promiseSlot, reasonOf } from '../shared/slots.ts';
import { advice, stable, waiting, type StateMeta } from '../shared/labels.ts';

const listingLabel = waiting('a container to list the snapshots in the shared storage', advice.storage);

interface SnapshotsContext {
  nodes: readonly ReachableNode[];
  /** The snapshot file that an operator wants restored, or `null`. */
  restoreFile: string | null;
  /** Pending commands, oldest first and without duplicates. */
  queue: readonly SnapshotCommand[];
  /** The id of the running etcd cluster. If it differs from `listedFor`, its id at the last listing, the `isFormer` flags are stale. */
  clusterId: string;
  listedFor: string;
  /** The task id of the last known leader. */
  leader: string | null;
  /** The task ids of the members that know a leader, and of all voters. */
  healthy: readonly string[];
  voters: readonly string[];
  /** The task ids of the containers that have failed as a source since the last election, the latest last. */
  failedOn: readonly string[];
  /** Whether an initial member may still have to choose its snapshot. */
  isSeeding: boolean;
  /** The age of the newest snapshot when it was listed or taken; `null` if the running etcd cluster has none. */
  ageMs: number | null;
}

const startQueued = { guard: 'hasQueued', target: 'saving', actions: 'dequeue' } as const;

export const snapshotsMachine = setup({
  types: { context: {} as SnapshotsContext, events: {} as ClusterToSnapshots, meta: {} as StateMeta },
  actors: {
    listSnapshots: promiseSlot<{ kept: readonly Snapshot[]; ageMs: number | null }, { node: ReachableNode | null }>('listSnapshots'),
    saveSnapshot: promiseSlot<readonly Snapshot[], { node: ReachableNode | null; isLeader: boolean; isUndo: boolean; isFirst: boolean }>(
      'saveSnapshot',
    ),
    restoreSnapshot: promiseSlot<void, { node: ReachableNode | null; file: string }>('restoreSnapshot'),
  },
  actions: {
    enqueue: assign(({ context: { queue } }, command: SnapshotCommand) =>
      queue.some((queued) => fileOf(queued) === fileOf(command)) ? {} : { queue: [...queue, command] },
    ),
    dequeue: assign(({ context }) => ({ restoreFile: fileOf(context.queue[0]), queue: context.queue.slice(1) })),
    /** Only a list from the leader can make a snapshot due early. Another member may be empty, or left over from before a recovery. */
    noteAge: assign(({ context }, ageMs: number | null) => ({ ageMs: context.listedFor === '' ? 0 : ageMs })),
    resetAge: assign({ ageMs: 0 }),
    noteFailure: assign(({ context }) => {
      const taskId = sourceNode(context)?.taskId;
      return taskId === undefined ? {} : { failedOn: [...context.failedOn.filter((other) => other !== taskId), taskId] };
    }),
    clearFileToRestore: assign({ restoreFile: null }),
    notifySnapshots: sendParent((_, kept: readonly Snapshot[]): SnapshotsToCluster => ({ type: 'snapshots.kept', kept })),
    report: sendParent((_, event: RegentEvent) => reported(event)),
  },
  guards: {
    hasNodes: ({ context }) => context.nodes.length > 0,
    hasFileToRestore: ({ context }) => context.restoreFile !== null,
    hasQueued: ({ context }) => context.queue.length > 0,
    isSeeding: ({ context }) => context.isSeeding,
    isListOutdated: ({ context }) => leaderNode(context) !== undefined && context.listedFor !== context.clusterId,
  },
  delays: {
    ...delaysOf('restoreMs', 'snapshotRetryMs', 'snapshotEveryMs', 'snapshotMs'),
    snapshotDue: ({ context: { ageMs } }) => (ageMs === null ? 0 : Math.max(0, limits.snapshotEveryMs - ageMs)),
  },
}).createMachine({
  id: 'snapshots',
  context: {
    nodes: [],
    restoreFile: null,
    queue: [],
    clusterId: '',
    listedFor: '',
    leader: null,
    healthy: [],
    voters: [],
    failedOn: [],
    isSeeding: false,
    ageMs: 0,
  },
  initial: 'awaitingContainers',
  on: {
    'nodes.changed': { actions: assign({ nodes: ({ event }) => event.nodes }) },
    'etcd.identified': { actions: assign(({ event: { clusterId, leader } }) => ({ clusterId, leader, failedOn: [] })) },
    'etcd.observed': { actions: assign(({ event: { healthy, voters, isSeeding } }) => ({ healthy, voters, isSeeding })) },
    'etcd.snapshot': { actions: withEvent('enqueue') },
    'etcd.restore': { actions: withEvent('enqueue') },
  },
  states: {
    awaitingContainers: {
      meta: stable({ tone: 'idle' }),
      description: 'A new etcd cluster also lists the snapshots of its predecessor.',
      always: { guard: 'hasNodes', target: 'listing' },
    },
    listing: {
      tags: 'busy',
      meta: listingLabel,
      entry: assign({ listedFor: ({ context }) => (leaderNode(context) === undefined ? '' : context.clusterId) }),
      invoke: {
        id: 'listSnapshots',
        src: 'listSnapshots',
        input: ({ context }) => ({ node: sourceNode(context) }),
        onDone: {
          target: 'upToDate',
          actions: [
            { type: 'notifySnapshots', params: ({ event }) => event.output.kept },
            { type: 'noteAge', params: ({ event }) => event.output.ageMs },
          ],
        },
        // The storage chart reports storage failures, so this one is not logged.
        onError: 'retryingList',
      },
      after: { snapshotMs: 'retryingList' },
    },
    retryingList: {
      ...retryState('awaitingContainers', listingLabel, 'snapshotRetryMs'),
      always: [startQueued, { guard: 'isListOutdated', target: 'awaitingContainers' }],
    },
    upToDate: {
      meta: stable(),
      entry: 'clearFileToRestore',
      always: [startQueued, { guard: 'isListOutdated', target: 'awaitingContainers' }],
      after: { snapshotDue: [{ guard: 'hasNodes', target: 'due' }, { target: 'awaitingContainers' }] },
    },
    due: {
      meta: stable(),
      description: 'Each initial member starts from the newest snapshot, so a new one would put a late member into another etcd cluster.',
      always: [startQueued, { guard: 'isListOutdated', target: 'awaitingContainers' }, { guard: not('isSeeding'), target: 'saving' }],
      after: { snapshotEveryMs: 'saving' },
    },
    saving: {
      tags: 'busy',
      meta: waiting('etcd to write a snapshot into the shared storage', advice.storage),
      invoke: {
        id: 'saveSnapshot',
        src: 'saveSnapshot',
        input: ({ context }) => ({
          node: sourceNode(context),
          isLeader: leaderNode(context) !== undefined,
          isUndo: context.restoreFile !== null,
          isFirst: context.ageMs === null,
        }),
        onDone: [
          {
            guard: 'hasFileToRestore',
            target: 'restoring',
            actions: ['resetAge', { type: 'notifySnapshots', params: ({ event }) => event.output }],
          },
          { target: 'upToDate', actions: ['resetAge', { type: 'notifySnapshots', params: ({ event }) => event.output }] },
        ],
        onError: { target: 'retryingSave', actions: reportError('snapshot.failed') },
      },
      after: { snapshotMs: { target: 'retryingSave', actions: reportTimeout('snapshot.failed') } },
    },
    retryingSave: {
      meta: waiting('the next snapshot attempt', advice.storage, { tone: 'bad' }),
      description: 'A restore requires a snapshot of the current data.',
      entry: ['clearFileToRestore', 'noteFailure'],
      always: startQueued,
      after: { snapshotRetryMs: 'due' },
    },
    restoring: {
      tags: 'busy',
      meta: waiting('the snapshot to be restored', advice.etcd),
      invoke: {
        id: 'restoreSnapshot',
        src: 'restoreSnapshot',
        input: ({ context }) => ({ node: sourceNode(context), file: fileToRestore(context) }),
        onDone: {
          target: 'awaitingContainers',
          actions: { type: 'report', params: ({ context }) => createEvent('snapshot.restored', { file: fileToRestore(context) }) },
        },
        onError: {
          target: 'upToDate',
          actions: {
            type: 'report',
            params: ({ context, event }) =>
              createEvent('snapshot.restore_failed', { file: fileToRestore(context), reason: reasonOf(event.error) }),
          },
        },
      },
      after: {
        restoreMs: {
          target: 'upToDate',
          actions: {
            type: 'report',
            params: ({ context }) => createEvent('snapshot.restore_failed', { file: fileToRestore(context), reason: timedOut }),
          },
        },
      },
    },
  },
});

function fileOf(command: SnapshotCommand | undefined): string | null {
  return command?.type === 'etcd.restore' ? command.file : null;
}

function fileToRestore({ restoreFile }: SnapshotsContext): string {
  return required(restoreFile, 'a snapshot to restore');
}

/** The last known leader, while it is healthy. If it is lost together with the quorum, no successor is announced. */
function leaderNode({ nodes, leader, healthy }: SnapshotsContext): ReachableNode | undefined {
  return nodes.find(({ taskId }) => taskId === leader && healthy.includes(taskId));
}

/**
 * Chooses the container to take a snapshot from. The leader has every acknowledged write. Without a quorum, the voters take turns until one
 * succeeds, starting with the last leader; a learner may be empty. `null` if no container is running: a command or a retry can still start,
 * and then fails.
 */
function sourceNode(context: SnapshotsContext): ReachableNode | null {
  const { nodes, leader, healthy, voters, failedOn } = context;
  const turnOf = ({ taskId }: ReachableNode): number =>
    failedOn.includes(taskId) ? failedOn.indexOf(taskId) : taskId === leader ? -2 : -1;
  const [voter] = nodes.filter(({ taskId }) => voters.includes(taskId)).toSorted((a, b) => turnOf(a) - turnOf(b));
  return leaderNode(context) ?? nodes.find(({ taskId }) => healthy.includes(taskId)) ?? voter ?? nodes[0] ?? null;
}
