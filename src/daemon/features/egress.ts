/** Runs the egress proxy on the active daemon and configures the hosts' routers, also while the cluster is paused. */
import { setTimeout as delay } from 'node:timers/promises';
import { EgressReconciler } from '../../adapters/egress/reconciler.ts';
import { nodeKey } from '../../adapters/ssh/pool.ts';
import { isProxied } from '../../domain/egress/rules.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { fence } from '../../domain/fence.ts';
import { Queues } from '../../domain/queues.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { Feature } from '../context.ts';
import { egressInEffect, type DaemonSettings } from '../settings.ts';
import type { StoredNode } from '../stored-nodes.ts';
import { onSnapshot } from '../cluster-logic.ts';
import { laggingHosts, publishPolicy } from '../../adapters/egress/channel.ts';
import { withoutOwnPorts, type Listeners } from '../../domain/settings/host-ports.ts';
import { poll } from '../../util/wait.ts';

const checkEveryMs = 1_000;
const installTimeoutMs = 10_000;
/** A failure is reported only after this long, because updates fail briefly while a container starts or dies. */
const reportAfterMs = 30_000;
/** An unreachable container must not hold up `apply`. */
const applyTimeoutMs = 8_000;

const keyOf = (nodes: readonly Node[]): string => nodes.map(nodeKey).toSorted().join();

/**
 * Creates the feature that enforces the `egress` setting.
 * @param routers the names of the hosts that route egress
 * @param readClosed the addresses and networks of the hosts, the control plane and the containers
 * @param neighbours where the host's other clusters listen
 */
export function egress(
  routers: () => readonly string[],
  readClosed: (settings: DaemonSettings) => Promise<readonly string[]>,
  neighbours: () => readonly Listeners[] = () => [],
): Feature {
  return ({ settings, actor, store, authority, shell, nodes, storedNodes, openCalico, emit, afterApply, onStop }) => {
    const entries = (): readonly string[] => egressInEffect(settings, actor.getSnapshot().context.commands);
    let stored: readonly StoredNode[] = [];
    /** Returns the containers with their host keys. Reads the store when the containers change, and during a pause. */
    const readNodes = async (): Promise<readonly StoredNode[]> => {
      const isCurrent = actor.getSnapshot().hasTag('managing') && keyOf(stored) === keyOf(nodes());
      if (!isCurrent) stored = await storedNodes();
      return stored;
    };
    const channel = settings.egressMode === 'routed' ? openCalico() : null;
    const reconciler = new EgressReconciler({
      entries,
      upstream: settings.egressProxy,
      bypass: settings.egressNoProxy ?? [],
      readNodes,
      async publish(policy) {
        if (channel !== null)
          await publishPolicy(channel, settings.name, { ...policy, entries: withoutOwnPorts(policy.entries, settings, ...neighbours()) });
      },
      readClosed: () => readClosed(settings),
      privateKeys: () => authority.daemonKeys.map(({ privateKey }) => privateKey),
      install: (node) => shell.reinstall(node, node.fingerprint, AbortSignal.timeout(installTimeoutMs)),
    });
    const keeper = fence(reconciler, store, ['stop']);
    const queues = new Queues();
    let timer: NodeJS.Timeout | undefined;
    let failingSinceMs: number | null = null;
    let seen: string | undefined;
    let isStopped = false;

    const checkLater = (): void => {
      clearTimeout(timer);
      if (!isStopped) timer = setTimeout(() => void check(), checkEveryMs);
    };
    /** Reconciles egress, and resolves to `null` or to the reason for a failure. A failed check is retried. */
    async function check(): Promise<string | null> {
      try {
        const work = await queues.add('check', () => (isStopped ? Promise.resolve([]) : keeper.reconcile()));
        if (isProxied(entries()) || work.length > 0) checkLater();
        await Promise.all(work);
        failingSinceMs = null;
        return null;
      } catch (error) {
        checkLater();
        failingSinceMs ??= performance.now();
        if (performance.now() - failingSinceMs > reportAfterMs) {
          failingSinceMs = null;
          emit(createEvent('egress.failed', { reason: errorMessageOf(error) }));
        }
        return errorMessageOf(error);
      }
    }

    /** Resolves to `null` once every router has confirmed the policy, or else to what is missing. */
    async function awaitRouters(): Promise<string | null> {
      if (channel === null) return null;
      const lagging = await poll(
        () => laggingHosts(channel, settings.name, routers()),
        (hosts) => hosts.length === 0,
        applyTimeoutMs,
        100,
      );
      return lagging.join('; ') || null;
    }

    onSnapshot(actor, (snapshot) => {
      // In other states, the stored value of `apply` may not be loaded yet.
      if (seen === entries().join(',') || !(snapshot.hasTag('managing') || snapshot.hasTag('paused'))) return;
      if (seen !== undefined) emit(createEvent('egress.changed', { egress: entries() }));
      seen = entries().join(',');
      void check();
    });
    afterApply.add(async (change) => {
      if (change.egress === undefined) return [];
      // Check twice, because the first check may only await pending work for the previous value.
      const failure = await Promise.race([check().then(check), delay(applyTimeoutMs, 'timed out', { ref: false })]);
      const reason = failure ?? (await awaitRouters().catch(errorMessageOf));
      return reason === null ? [] : [`egress is not in effect everywhere yet, and the daemon keeps trying: ${reason}`];
    });
    onStop(() => {
      isStopped = true;
      clearTimeout(timer);
      keeper.stop();
    });
  };
}
