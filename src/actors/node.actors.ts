/** Actors that run commands in the containers over SSH. */
import { fromCallback, type AnyEventObject } from 'xstate';
import { RegentError } from '../domain/errors.ts';
import { etcdLimits } from '../domain/etcd/etcd-limits.ts';
import type { NameTable } from '../domain/containers/naming.ts';
import type { ReachableNode, StorageProbeResult } from '../domain/mesos/observations.ts';
import { currentSnapshotAgeMs, type Snapshot } from '../domain/etcd/snapshots.ts';
import type { ClusterStore } from '../ports/cluster-store.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { NodeShell, Provisioned, ProvisionOptions, NodeCheckResult } from '../ports/node-shell.ts';
import type { Ports } from '../ports/ports.ts';
import { effect } from './effect.ts';
import type { EtcdOrigin } from './etcd-origin.ts';
import type { TaskTemplate } from './mesos.actors.ts';

/** Tuning of a container's etcd member. Each field is the setting of the same name. */
export interface EtcdTuning {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly etcdQuota?: number | undefined;
}

export function defineContainerActors(
  { shell, etcd, store }: Omit<Ports, 'scheduler'>,
  task: Pick<TaskTemplate, 'clusterName' | 'memMillis' | 'cpusMillis'>,
  tuning: EtcdTuning,
  origin: EtcdOrigin,
) {
  return {
    provision: effect<Provisioned, { node: ReachableNode } & ProvisionOptions>(({ node, ...options }, signal) =>
      shell.provision(node, options, signal),
    ),

    startEtcd: effect<
      void,
      { node: ReachableNode; initialCluster: string; initialClusterState: 'new' | 'existing'; memMillis?: number; cpusMillis?: number }
    >(async ({ node, initialCluster, initialClusterState, memMillis = task.memMillis, cpusMillis = task.cpusMillis }, signal) => {
      const members = initialCluster.split(',').map((member) => member.replace(/=.*$/s, ''));
      const seed = await shell.startEtcd(
        node,
        {
          name: node.taskId,
          initialCluster,
          initialClusterState,
          // etcd derives member ids from the addresses and the token. Addresses are reused, so the token includes the unique task ids.
          clusterToken: `${task.clusterName}-of-${members.join('-')}`,
          heartbeatMs: tuning.heartbeatMs,
          electionMs: tuning.electionMs,
          limits: etcdLimits(memMillis / 1000, tuning.etcdQuota),
          cpus: Math.ceil(cpusMillis / 1000),
        },
        signal,
      );
      if (seed !== null) origin.note(node.taskId, members, seed);
    }),

    /** Discards the connections, pinned host key and stored intent of a lost container. */
    cleanUp: effect<void, { taskId: string; node: ReachableNode | null; containerId: string | null }>(async ({ taskId, node }) => {
      if (node !== null) {
        shell.forget(node);
        etcd.forget(node.address);
      }
      await store.deleteIntent(taskId);
    }),
  };
}

/** Renews the certificates of every provisioned container in the store. A failure in one does not block the others. */
export function defineRenewCertificatesActor(shell: NodeShell, store: ClusterStore) {
  return effect<void, Record<string, never>>(async (_, signal) => {
    const { intents } = await store.load();
    const outcomes = await Promise.allSettled(
      intents.flatMap(({ taskId, address, hostKeyFingerprint }) =>
        address === null || hostKeyFingerprint === null ? [] : [shell.renewCertificates({ taskId, address }, hostKeyFingerprint, signal)],
      ),
    );
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  });
}

export function defineNodeWatchActors(shell: NodeShell) {
  return {
    followReports: fromCallback<AnyEventObject, { node: ReachableNode }, AnyEventObject>(({ input, sendBack }) => {
      const watch = shell.watch(input.node, (event) => {
        if (event.kind === 'died') sendBack({ type: 'service.died', service: event.service, wanted: event.isRequested });
        else if (event.kind === 'kernelEnded') sendBack({ type: 'kernel.ended', notebook: event.notebook, outOfMemory: event.outOfMemory });
        else if (event.kind === 'kernels') sendBack({ type: 'kernels.listed', kernels: event.kernels });
        else if (event.kind === 'disconnected') sendBack({ type: 'connection.lost', why: event.why });
      });
      return () => watch.stop();
    }),

    checkHealth: effect<NodeCheckResult, { node: ReachableNode; mayServe: boolean }>(({ node, mayServe }, signal) =>
      shell.checkHealth(node, { mayServe }, signal),
    ),
  };
}

/**
 * Stores the hostnames, then writes the hosts table to each container. `written` lists the task ids that succeeded, and `publishErrors` the
 * errors of containers that were reachable but failed. An unreachable container is in neither list, and the caller retries it.
 */
export function definePublishNamesActor(shell: NodeShell, store: ClusterStore) {
  return effect<
    { readonly table: string; readonly written: readonly string[]; readonly publishErrors: readonly string[] },
    { names: NameTable; table: string; nodes: readonly ReachableNode[] }
  >(async ({ names, table, nodes }, signal) => {
    await store.saveNames(names);
    signal.throwIfAborted();
    const outcomes = await Promise.allSettled(nodes.map((node) => shell.writeHosts(node, table, signal)));
    const written = nodes.filter((_, k) => outcomes[k]?.status === 'fulfilled').map(({ taskId }) => taskId);
    const publishErrors = outcomes.flatMap((outcome) => {
      const reason: unknown = outcome.status === 'rejected' ? outcome.reason : null;
      return reason instanceof RegentError && reason.code === 'REGENT_NODE_FAILED' ? [reason.message] : [];
    });
    return { table, written, publishErrors };
  });
}

export function defineProbeStorageActor(shell: NodeShell) {
  return effect<StorageProbeResult, { node: ReachableNode }>(({ node }, signal) =>
    orUnreachable(shell.probeStorage(node, signal), 'available'),
  );
}

/** Resolves to `succeeded` if the command succeeds. An unreachable container yields `unreachable`, because its state is then unknown. */
export async function orUnreachable<T>(command: Promise<void>, succeeded: T): Promise<T | 'unreachable'> {
  try {
    await command;
    return succeeded;
  } catch (error) {
    if (error instanceof RegentError && error.code === 'REGENT_NODE_UNREACHABLE') return 'unreachable';
    throw error;
  }
}

/** Deadline for the status of a snapshot's source. */
const sourceStatusMs = 5_000;

function snapshotSource(node: ReachableNode | null): ReachableNode {
  if (node === null) throw new RegentError('REGENT_ETCD_UNREACHABLE', 'no container is running');
  return node;
}

export function defineSnapshotActors(shell: NodeShell, etcd: EtcdCluster, now: () => number) {
  return {
    listSnapshots: effect<{ kept: readonly Snapshot[]; ageMs: number | null }, { node: ReachableNode | null }>(async ({ node }, signal) => {
      const kept = await shell.listSnapshots(snapshotSource(node), signal);
      return { kept, ageMs: currentSnapshotAgeMs(kept, now()) };
    }),

    /**
     * Saves an etcd snapshot. The newest snapshot is the one that a new etcd cluster restores, so a member that is behind it must not
     * supersede it.
     */
    saveSnapshot: effect<readonly Snapshot[], { node: ReachableNode | null; isLeader: boolean; isUndo: boolean; isFirst: boolean }>(
      async ({ node, isLeader, ...options }, signal) => {
        const source = snapshotSource(node);
        if (!isLeader) {
          const [[newest], [status]] = await Promise.all([shell.listSnapshots(source, signal), etcd.statuses([source], sourceStatusMs)]);
          if (status === undefined)
            throw new RegentError('REGENT_ETCD_UNREACHABLE', `the etcd member of ${source.taskId} does not respond`);
          if (newest !== undefined && BigInt(status.revision ?? '0') < BigInt(newest.revision))
            throw new RegentError('REGENT_ETCD_NOT_YET', `${source.taskId} does not lead, and is behind the newest snapshot`);
          signal.throwIfAborted();
        }
        return shell.saveSnapshot(source, options, signal);
      },
    ),

    restoreSnapshot: effect<void, { node: ReachableNode | null; file: string }>(async ({ node, file }, signal) =>
      shell.restoreSnapshot(snapshotSource(node), file, signal),
    ),
  };
}
