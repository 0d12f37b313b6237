/** The effects of the failover statechart, in the order of its steps. */
import { RegentError } from '../domain/errors.ts';
import { closing, jupyterPort, opening, type JupyterRoute, type OpenRoute } from '../domain/jupyter/jupyter-route.ts';
import type { Roster } from '../domain/jupyter/kernel-lease.ts';
import type { ServingLease } from '../domain/jupyter/serving-lease.ts';
import type { JupyterFailure, JupyterProbeResult, JupyterStopResult, ReachableNode } from '../domain/mesos/observations.ts';
import type { Ports } from '../ports/ports.ts';
import type { EarlyFence } from './early-fence.ts';
import { effect } from './effect.ts';
import type { EtcdOrigin } from './etcd-origin.ts';
import type { RosterVersions } from './kernel.actors.ts';
import { orUnreachable } from './node.actors.ts';

type OnNode = { readonly node: ReachableNode };

export function defineFailoverActors({ store, etcd, shell }: Ports, fence: EarlyFence, origin: EtcdOrigin, versions: RosterVersions) {
  /**
   * Where a Jupyter may run besides the route's container: where this daemon last started one, or else the holder of the serving lease
   * when it first read that. `undefined` before that read. It is kept here, because a resize or a pause restarts the statechart.
   */
  let possibleHost: string | null | undefined;
  /** The lease as this daemon last wrote it. Its revision allows the next compare-and-swap without a read, which shortens a failover. */
  let written: ServingLease | null = null;
  /** Whether a write went unacknowledged. It may still be applied later, unless another write changes the key's revision first. */
  let isInDoubt = false;

  async function writeLease(leader: ReachableNode, holder: string | null, { revision }: ServingLease): Promise<void> {
    written = null;
    isInDoubt = true;
    written = { holder, revision: await etcd.grantLease([leader], holder, revision) };
    isInDoubt = false;
  }

  async function grantLease(leader: ReachableNode, holder: string | null, signal: AbortSignal): Promise<void> {
    if (written !== null && written.holder !== holder) {
      try {
        return await writeLease(leader, holder, written);
      } catch (error) {
        if (!(error instanceof RegentError) || error.code !== 'REGENT_ETCD_NOT_YET') throw error;
        isInDoubt = false;
        signal.throwIfAborted();
      }
    }
    const current = await etcd.readLease([leader]);
    if (possibleHost === undefined) possibleHost = origin.isInherited(current.revision) ? null : current.holder;
    if (current.holder === holder && !isInDoubt) return;
    signal.throwIfAborted();
    await writeLease(leader, holder, current);
  }

  async function replaceRoute<Route extends JupyterRoute>(expected: JupyterRoute, next: Route): Promise<Route> {
    await store.replaceRoute(expected, next);
    return next;
  }

  return {
    closeRoute: effect<JupyterRoute, { expected: JupyterRoute; drain: boolean }>(({ expected, drain }) =>
      replaceRoute(expected, closing(expected, drain)),
    ),
    readRoute: effect<JupyterRoute, Record<string, never>>(() => store.readRoute()),
    /** Distinguishes a container that handed over the leadership from one that lost it through a failure. */
    probeFollower: effect<boolean, OnNode & { timeoutMs: number }>(async ({ node, timeoutMs }) => {
      if (fence.isRevoked(node.taskId)) return false;
      const statuses = await etcd.statuses([node], timeoutMs);
      return statuses.some(({ leaderId, memberId }) => leaderId !== '0' && leaderId !== memberId);
    }),

    awaitGateways: effect<void, { epoch: number }>(async ({ epoch }, signal) => {
      await store.awaitGateways(epoch, signal);
    }),
    stopJupyter: effect<JupyterStopResult, OnNode>(({ node }, signal) => orUnreachable(shell.stopJupyter(node, signal), 'stopped')),
    probeJupyter: effect<JupyterProbeResult, OnNode>(({ node }, signal) => shell.probeJupyter(node, signal)),
    awaitEarlyFence: effect<boolean, { node: ReachableNode | null }>(({ node }) => fence.awaitExpiry(node)),
    /** A `holder` of `null` revokes the lease. An aborted call starts no further write. */
    grantLease: effect<string | null, { leader: ReachableNode; holder: string | null }>(async ({ leader, holder }, signal) => {
      await grantLease(leader, holder, signal);
      return possibleHost ?? null;
    }),

    startJupyter: effect<void, OnNode & { roster: Roster | null }>(({ node, roster }, signal) => {
      // The chart has fenced every earlier Jupyter by now.
      possibleHost = node.taskId;
      return shell.startJupyter(node, signal, roster === null ? undefined : versions.stamp(roster));
    }),
    diagnoseJupyter: effect<JupyterFailure, OnNode>(({ node }, signal) => shell.diagnoseJupyter(node, signal)),

    openRoute: effect<OpenRoute, { expected: JupyterRoute; target: ReachableNode }>(async ({ expected, target }) =>
      replaceRoute(expected, opening(expected, { container: target.taskId, address: target.address, port: jupyterPort })),
    ),
  };
}
