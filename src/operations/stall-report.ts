/** Reports what an operation waits for, so that a command never stalls silently. */
import { hostnamesByTask, withContainerLabels } from '../domain/containers/container-labels.ts';
import type { EventCode } from '../domain/events/catalog.ts';
import { withoutAdvice, type ClusterStatus } from '../domain/monitoring/status.ts';
import { warn, type Output } from '../util/output.ts';

/** Shorter waits are part of every replacement. */
export const stallMs = 4_000;
/** A healthy replacement waits less than this, and needs no operator. */
const adviceMs = 30_000;

/** A failed transfer leaves the cluster healthy, so no wait shows it. */
const setbacks: readonly EventCode[] = ['leader.transfer_failed', 'container.abandoned'];

/** Returns a status listener that prints long waits and setbacks, each once. */
export function stallReporter(output: Output): (status: ClusterStatus) => void {
  const printed = new Set<string>();
  let waits = new Map<string, number>();
  let startedMs: number | undefined;
  return ({ waitingFor, decisions, containers }) => {
    const nowMs = performance.now();
    waits = new Map(waitingFor.map((wait) => [wait, waits.get(wait) ?? nowMs]));
    for (const [wait, sinceMs] of waits) {
      const text = nowMs - sinceMs < adviceMs ? withoutAdvice(wait) : wait;
      if (nowMs - sinceMs < stallMs || printed.has(text) || output.quiet) continue;
      printed.add(text);
      output.err(`  ${withContainerLabels(text, hostnamesByTask(containers))}\n`);
    }
    // Event times are on the daemon's clock.
    startedMs ??= decisions.at(-1)?.atMs ?? 0;
    for (const { atMs, code, sentence } of decisions) {
      if (atMs <= startedMs || !setbacks.includes(code) || printed.has(sentence)) continue;
      printed.add(sentence);
      warn(output, sentence);
    }
  };
}
