/** Actors that recover the cluster etcd after it has lost its quorum. */
import { RegentError } from '../domain/errors.ts';
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import { canElect, isMajorityDead, type ConfirmedRecovery, type ListedMember, type RecoveryResult } from '../domain/etcd/membership.ts';
import { whyConfirmationIsNeeded, type OnQuorumLoss } from '../domain/etcd/quorum-recovery.ts';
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
      const statuses = await statusesOfAll(etcd, endpoints);
      const stopped = await stoppedSurvivorOf(shell, choice.mayBeStopped(endpoints, statuses), signal);
      if (stopped !== undefined) return forceFrom(stopped, shell, choice, signal);
      const survivor = choice.choose(endpoints, statuses);
      if (survivor === undefined) {
        const learners = learnersOf(statuses);
        const stranded = (await unjoinedOf(etcd, endpoints)).filter(({ peers }) => !canElect(peers, mayLive));
        const voteless = [...new Set([...learners, ...stranded.map(({ taskId }) => taskId)])];
        const learner = endpoints.find(({ taskId }) => learners.includes(taskId));
        if (mayLive.length > 0 && mayLive.every((taskId) => voteless.includes(taskId)))
          return (learner === undefined ? null : await unconfirmed(learner)) ?? { kind: 'voteless', taskIds: voteless };
      }
      const node = endpoints.find(({ taskId }) => taskId === survivor?.taskId);
      if (node === undefined)
        throw new RegentError(
          'REGENT_ETCD_UNREACHABLE',
          `no voting member responds; possibly still running: ${mayLive.join(', ') || 'none'}`,
        );
      if (!isMajorityDead(await etcd.membersKnownTo(node), mayLive))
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
    const [statuses] = await Promise.all([statusesOfAll(etcd, endpoints), choice.abandonUnreachable(endpoints, probe)]);
    const candidates = taskId === null ? choice.mayBeStopped(endpoints, statuses) : endpoints.filter((node) => node.taskId === taskId);
    const stopped = await stoppedSurvivorOf(shell, candidates, signal);
    if (stopped !== undefined) return forceFrom(stopped, shell, choice, signal);
    const chosen = taskId === null ? choice.choose(endpoints, statuses) : statuses.find((status) => status.taskId === taskId);
    const learners = learnersOf(statuses);
    if (taskId !== null && learners.includes(taskId))
      throw new RegentError('REGENT_NO_VOTE', `${taskId} is a learner, so etcd cannot be recovered from it`, {
        next: 'Choose another member, or let Regent choose: `./regent recover --yes`.',
      });
    if (taskId === null && chosen === undefined) {
      const voteless = [...new Set([...learners, ...(await unjoinedOf(etcd, endpoints)).map((member) => member.taskId)])];
      if (voteless.length > 0 || areAllMarkedGone) return { kind: 'voteless', taskIds: voteless };
    }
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

function learnersOf(statuses: readonly MemberStatus[]): readonly string[] {
  return statuses.filter(({ isLearner }) => isLearner).map(({ taskId }) => taskId);
}

/**
 * Finds the members that wait for their first leader, each with the members that it knows. They answer no client and hold no user's write,
 * so they are no survivors.
 */
async function unjoinedOf(
  etcd: EtcdCluster,
  endpoints: readonly ReachableNode[],
): Promise<readonly { readonly taskId: string; readonly peers: readonly ListedMember[] }[]> {
  const found = await Promise.all(endpoints.map(async (node) => ({ taskId: node.taskId, peers: await etcd.membersBeforeJoining(node) })));
  return found.flatMap(({ taskId, peers }) => (peers === null ? [] : [{ taskId, peers }]));
}

/** Finds the member that a failed recovery has left stopped. That recovery was authorized, so repeating it needs no confirmation. */
async function stoppedSurvivorOf(
  shell: NodeShell,
  candidates: readonly ReachableNode[],
  signal: AbortSignal,
): Promise<ReachableNode | undefined> {
  const isStopped = await Promise.all(candidates.map((node) => shell.hasFailedRebuild(node, signal).catch(() => false)));
  return candidates.find((_, k) => isStopped[k]);
}

async function forceFrom(node: ReachableNode, shell: NodeShell, choice: SurvivorChoice, signal: AbortSignal): Promise<ConfirmedRecovery> {
  signal.throwIfAborted();
  return { kind: 'alone', taskId: node.taskId, revision: await choice.recover(node.taskId, shell.rebuildEtcd(node, signal)) };
}
