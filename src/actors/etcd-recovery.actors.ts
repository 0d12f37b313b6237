/** Actors that recover the cluster etcd after it has lost its quorum. */
import { RegentError } from '../domain/errors.ts';
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import { isMajorityDead, type ConfirmedRecovery, type RecoveryResult } from '../domain/etcd/membership.ts';
import { whyConfirmationIsNeeded, type OnQuorumLoss } from '../domain/etcd/quorum-recovery.ts';
import { learnersOf, soleRestartedVoter, votelessOf, type PeerView } from '../domain/etcd/survivors.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { EtcdCluster } from '../ports/etcd-cluster.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import { effect } from './effect.ts';
import { candidatePollMs, type Endpoints } from './etcd.actors.ts';
import { SurvivorChoice } from './survivor-choice.ts';

/** How many polls an unresponsive member may miss before a recovery proceeds without it. */
const survivorPolls = 5;

/**
 * If a majority of the voters is dead, forces a new cluster from the most up-to-date survivor. The other members are replaced later. Writes
 * that only the dead members had are lost, so the policy may require an operator's confirmation.
 *
 * `mayLive` holds the task ids of the containers that Mesos has not reported dead.
 */
export function defineRebuildActor(etcd: EtcdCluster, shell: NodeShell, choice = new SurvivorChoice()) {
  return effect<RecoveryResult, Endpoints & { mayLive: readonly string[]; policy: OnQuorumLoss }>(
    async ({ endpoints, mayLive, policy }, signal) => {
      const unconfirmed = async (witness: ReachableNode): Promise<RecoveryResult | null> => {
        const usage = policy === 'auto' ? await shell.readEtcdUsage(witness, signal) : 'unknown';
        const why = whyConfirmationIsNeeded(policy, usage);
        return why === null ? null : { kind: 'unconfirmed', why };
      };
      // Listing the members succeeds only if there is a quorum.
      const hasMajority = await etcd.members(endpoints).then(
        () => true,
        () => false,
      );
      if (hasMajority) return { kind: 'unchanged', why: 'a majority of the members responds' };
      const { statuses, stopped } = await survey(etcd, shell, endpoints, signal);
      if (stopped !== undefined && choice.mayResume(endpoints, stopped.taskId)) return forceFrom(stopped, shell, choice, signal);
      const survivor = choice.choose(endpoints, statuses);
      const waiting = survivor === undefined ? await waitingOf(etcd, endpoints) : [];
      const voteless = votelessOf(statuses, waiting);
      if (survivor === undefined && mayLive.length > 0 && mayLive.every((taskId) => voteless.includes(taskId))) {
        const learner = endpoints.find(({ taskId }) => !waiting.some((member) => member.taskId === taskId && !member.hasJoined));
        return (learner === undefined ? null : await unconfirmed(learner)) ?? { kind: 'voteless', taskIds: voteless };
      }
      const restarted = soleRestartedVoter(waiting);
      const node = endpoints.find(({ taskId }) => taskId === (survivor ?? restarted)?.taskId);
      if (node === undefined)
        throw new RegentError(
          'REGENT_ETCD_UNREACHABLE',
          `no voting member responds; possibly still running: ${mayLive.join(', ') || 'none'}`,
        );
      if (!isMajorityDead(restarted?.members ?? (await etcd.membersKnownTo(node)), mayLive))
        return { kind: 'unchanged', why: 'a majority of the members may still be running' };
      const refusal = await unconfirmed(node);
      if (refusal !== null) return refusal;
      return forceFrom(node, shell, choice, signal);
    },
  );
}

/**
 * Forces a new cluster from one member on an operator's command, even if other members may still be running. `taskId` names that member;
 * `null` selects the most up-to-date voter that responds.
 */
export function defineRecoverActor(etcd: EtcdCluster, shell: NodeShell, choice = new SurvivorChoice()) {
  return effect<ConfirmedRecovery, Endpoints & { taskId: string | null; areAllMarkedGone?: boolean }>(async (input, signal) => {
    const { endpoints, taskId, areAllMarkedGone = false } = input;
    // A cancelled probe rejects as unreachable, which proves nothing.
    const probe = (node: ReachableNode): Promise<unknown> => shell.listKernels(node, signal).finally(() => signal.throwIfAborted());
    const [{ statuses, stopped }] = await Promise.all([
      survey(etcd, shell, endpoints, signal),
      choice.abandonUnreachable(endpoints, probe),
    ]);
    if (stopped !== undefined && (taskId === null ? choice.mayResume(endpoints, stopped.taskId) : taskId === stopped.taskId))
      return forceFrom(stopped, shell, choice, signal);
    if (taskId !== null && learnersOf(statuses).includes(taskId))
      throw new RegentError('REGENT_NO_VOTE', `${taskId} is a learner, so etcd cannot be recovered from it`, {
        next: 'Choose another member, or let Regent choose: `./regent recover --yes`.',
      });
    const responding = taskId === null ? choice.choose(endpoints, statuses) : statuses.find((status) => status.taskId === taskId);
    const waiting = responding === undefined ? await waitingOf(etcd, endpoints) : [];
    const chosen = responding ?? soleRestartedVoter(waiting.filter((member) => taskId === null || member.taskId === taskId));
    const voteless = votelessOf(statuses, waiting);
    const hasData = waiting.some((member) => !voteless.includes(member.taskId));
    if (taskId === null && chosen === undefined && !hasData && (voteless.length > 0 || areAllMarkedGone))
      return { kind: 'voteless', taskIds: voteless };
    const node = endpoints.find((endpoint) => endpoint.taskId === chosen?.taskId);
    if (node === undefined)
      throw new RegentError(
        'REGENT_ETCD_UNREACHABLE',
        taskId === null
          ? 'no voting member responds; if their hosts are permanently off, mark their agents gone in Mesos and retry'
          : `${taskId} does not answer`,
      );
    return forceFrom(node, shell, choice, signal);
  });
}

/**
 * Polls until all members respond or the attempts run out. A briefly unresponsive member may be the most up to date, and a recovery from
 * another member would lose its writes.
 */
async function statusesOfAll(etcd: EtcdCluster, endpoints: readonly ReachableNode[]): Promise<readonly MemberStatus[]> {
  for (let look = 1; ; look += 1) {
    const statuses = await etcd.statuses(endpoints, candidatePollMs);
    if (look === survivorPolls || statuses.length === endpoints.length) return statuses;
  }
}

/**
 * Collects the members' statuses, and finds the member that a failed recovery has left stopped. That recovery was authorized, so repeating
 * it needs no confirmation.
 */
async function survey(
  etcd: EtcdCluster,
  shell: NodeShell,
  endpoints: readonly ReachableNode[],
  signal: AbortSignal,
): Promise<{ readonly statuses: readonly MemberStatus[]; readonly stopped: ReachableNode | undefined }> {
  const [statuses, isStopped] = await Promise.all([
    statusesOfAll(etcd, endpoints),
    Promise.all(endpoints.map((node) => shell.hasFailedRebuild(node, signal).catch(() => false))),
  ]);
  return { statuses, stopped: endpoints.find((_, k) => isStopped[k]) };
}

/** Asks on the peer port, because a member serves no client until its process has had a leader. */
async function waitingOf(etcd: EtcdCluster, endpoints: readonly ReachableNode[]): Promise<readonly PeerView[]> {
  return (await Promise.all(endpoints.map((node) => etcd.peerView(node)))).filter((view) => view !== null);
}

async function forceFrom(node: ReachableNode, shell: NodeShell, choice: SurvivorChoice, signal: AbortSignal): Promise<ConfirmedRecovery> {
  signal.throwIfAborted();
  return { kind: 'forced', taskId: node.taskId, revision: await choice.recover(node.taskId, shell.rebuildEtcd(node, signal)) };
}
