import { RegentError } from '../domain/errors.ts';
import { mostAdvanced, type MemberStatus } from '../domain/etcd/leadership.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';

/** Chooses the member to recover from. A recovery that timed out continues in its container, and a second one would split the cluster. */
export class SurvivorChoice {
  #unfinished: string | null = null;

  /**
   * Chooses the member from which to force a new cluster.
   * @throws {RegentError} `REGENT_ETCD_NOT_YET` while an earlier choice may still be recovering
   */
  choose(endpoints: readonly ReachableNode[], statuses: readonly MemberStatus[]): MemberStatus | undefined {
    const earlier = statuses.find(({ taskId }) => taskId === this.#unfinished);
    if (earlier === undefined && endpoints.some(({ taskId }) => taskId === this.#unfinished))
      throw new RegentError('REGENT_ETCD_NOT_YET', `the recovery of ${this.#unfinished} is unfinished; wait, or kill that container`);
    return earlier !== undefined && earlier.leaderId === earlier.memberId ? earlier : mostAdvanced(statuses);
  }

  /** Whether a failed recovery of this member may be repeated, which it may not while another member may still be recovering. */
  mayResume(endpoints: readonly ReachableNode[], taskId: string): boolean {
    return taskId === this.#unfinished || !endpoints.some((node) => node.taskId === this.#unfinished);
  }

  /**
   * Gives up an unfinished recovery if SSH no longer reaches its container. Only an operator's confirmation allows that, because it says
   * that the host is off. A container that is still recovering answers, although its etcd does not.
   */
  async abandonUnreachable(endpoints: readonly ReachableNode[], probe: (node: ReachableNode) => Promise<unknown>): Promise<void> {
    const node = endpoints.find(({ taskId }) => taskId === this.#unfinished);
    if (node === undefined) return;
    await probe(node).catch((error: unknown) => {
      const isUnreachable = error instanceof RegentError && ['REGENT_NODE_UNREACHABLE', 'REGENT_HOST_KEY_CHANGED'].includes(error.code);
      if (isUnreachable && this.#unfinished === node.taskId) this.#unfinished = null;
    });
  }

  async recover<T>(taskId: string, work: Promise<T>): Promise<T> {
    this.#unfinished = taskId;
    const result = await work;
    this.#unfinished = null;
    return result;
  }
}
