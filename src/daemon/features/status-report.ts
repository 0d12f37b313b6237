/** Reports to the serving Jupyter, for its status bar. The reports also show that the daemon is alive, so they continue during a pause. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Replicas } from '../../domain/jupyter/daemon-report.ts';
import type { Node } from '../../ports/node-shell.ts';
import type { Feature } from '../context.ts';

/** server/status.py calls the daemon unresponsive after 20 s without a report. */
const reportEveryMs = 5_000;
/** How soon a new leader gets its first report. */
const checkEveryMs = 1_000;
const writeTimeoutMs = 4_000;

/**
 * Creates the feature that reports the cluster's status to Jupyter.
 * @param probeReplicas may be slow, which does not delay a report
 */
export function statusReport(probeReplicas: (cluster: string) => Promise<Replicas>, probeEveryMs: number = 10_000): Feature {
  return ({ settings, actor, shell, nodes, storedNodes, status, log, onActive, onStop }) => {
    const stopped = new AbortController();
    const pause = (ms: number): Promise<boolean> => delay(ms, true, { signal: stopped.signal }).catch(() => false);
    const routed = (): string | null => actor.getSnapshot().context.route.container;
    let replicas: Replicas = 'unknown';

    async function report(): Promise<void> {
      const isPaused = actor.getSnapshot().hasTag('paused');
      const node: Node | undefined = isPaused
        ? (await storedNodes()).find(({ isRouted }) => isRouted)
        : nodes().find(({ taskId }) => taskId === routed());
      if (node === undefined) return;
      const { whole: isHealthy, jobs } = status();
      const aboutJobs = jobs && { jobs: { failing: jobs.failing, names: jobs.failingNames ?? [], isBlocked: jobs.error !== null } };
      await shell.writeReport(node, { isHealthy, isPaused, replicas, ...aboutJobs }, AbortSignal.timeout(writeTimeoutMs));
    }

    onActive(async () => {
      do {
        replicas = await probeReplicas(settings.name).catch((err: unknown) => {
          log.debug({ err }, 'cannot probe the replicas of the share');
          return 'unknown' as const;
        });
      } while (await pause(probeEveryMs));
    });
    onActive(async () => {
      let last = { to: routed(), atMs: -Infinity };
      while (await pause(checkEveryMs)) {
        if (last.to === routed() && performance.now() - last.atMs < reportEveryMs) continue;
        last = { to: routed(), atMs: performance.now() };
        await report().catch((err: unknown) => log.debug({ err }, 'cannot report to Jupyter'));
      }
    });
    onStop(() => stopped.abort());
  };
}
