/** Derives the status that the API reports from the statechart. */
import { loginTargetOf } from '../domain/containers/find-container.ts';
import { nameAt } from '../domain/containers/naming.ts';
import { electionTimes } from '../domain/etcd/election-times.ts';
import { starvationMessage } from '../domain/etcd/starvation.ts';
import { describeStandby } from '../domain/monitoring/standby.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import { waitsOf } from '../inspector/waits.ts';
import { version } from '../util/installation.ts';
import { managementOf } from '../machines/cluster/disk-guard.ts';
import { shownQuorumLoss } from '../machines/cluster/quorum-loss.ts';
import { kernelWaitMs } from '../machines/cluster/maintenance.actions.ts';
import { awaitedMibOf } from '../machines/kernels/evacuation.machine.ts';
import type { DaemonContext } from './context.ts';
import { labUrl } from './lab-url.ts';

export function statusOf(daemon: DaemonContext): ClusterStatus {
  const facts = daemon.facts();
  const snapshot = daemon.actor.getSnapshot();
  const containers = Object.values(facts.containers);
  const nameOf = (slot: number | string): string => facts.containers[slot]?.name ?? facts.containers[slot]?.taskId ?? `slot ${slot}`;
  const { removal, busyKernels } = snapshot.context;
  const evacuation = snapshot.children.evacuation?.getSnapshot();
  const isSaving = evacuation?.hasTag('saving') === true;
  const missingMib = evacuation === undefined ? null : awaitedMibOf(evacuation.context);
  const timeoutMs = kernelWaitMs(snapshot.context);
  const quorumLoss = shownQuorumLoss(snapshot);
  const standby = daemon.store.standby();
  const mesosRefusal = snapshot.children.mesosSession?.getSnapshot().context.refusal ?? null;
  const loginTarget = loginTargetOf(containers, nameAt(facts.name, 0));
  const waits = standby === undefined ? [...facts.waitingFor, ...waitsOf(snapshot, nameOf, loginTarget)] : [describeStandby(standby)];
  return {
    name: facts.name,
    size: facts.size,
    state: facts.state,
    tags: facts.tags,
    whole: facts.whole,
    url: labUrl(daemon.settings),
    frameworkId: facts.frameworkId,
    leader: facts.leader?.taskId ?? null,
    containers: containers.map(({ name, taskId, state, tags, agentId, address, containerId, etcd, sinceMs, kernels }) => ({
      name,
      taskId,
      state,
      tags,
      agent: agentId === null ? null : (facts.agents[agentId]?.hostname ?? agentId),
      address,
      containerId,
      etcdMember: etcd.role,
      sinceMs,
      ...(kernels !== undefined && { kernels }),
    })),
    exposure: facts.exposure,
    decisions: daemon.recentEvents(),
    waitingFor: facts.whole ? [] : waits,
    ...(standby !== undefined && { standby }),
    ...(mesosRefusal !== null && { mesosRefusal }),
    ...(quorumLoss !== undefined && { quorumLoss }),
    distrusted: Object.values(facts.agents).flatMap(({ distrusted }) => distrusted ?? []),
    drained: snapshot.context.commands.drained,
    ...(removal !== null &&
      busyKernels.length > 0 && {
        kernelWait: {
          taskId: removal.taskId,
          cause: removal.cause,
          kernels: busyKernels,
          ...(timeoutMs !== null && { timeoutMs }),
          ...(isSaving && { isSaving }),
          ...(missingMib !== null && { missingMib }),
        },
      }),
    electionTimes: electionTimes(daemon.settings),
    starved: containers.flatMap(({ name, taskId, cpuWaitMsPerS }) =>
      cpuWaitMsPerS === undefined ? [] : starvationMessage(name ?? taskId, cpuWaitMsPerS),
    ),
    isOverloaded: snapshot.context.isOverloaded,
    inspector: daemon.inspector.address(),
    memoryBytes: process.memoryUsage.rss(),
    pid: process.pid,
    version,
    snapshots: snapshot.context.snapshots,
    isSnapshotting: snapshot.children.snapshots?.getSnapshot().hasTag('busy') ?? false,
    isOnlyEtcdFull: facts.isOnlyEtcdFull ?? false,
    management: managementOf(snapshot),
  };
}
