/**
 * Rotates the SSH keys. Each step is installed in every container before the next begins, so no login fails during the rotation. After an
 * interruption, another call resumes it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import type { Node, NodeShell } from '../../ports/node-shell.ts';
import type { Authority } from './authority.ts';

export interface RenewalOptions {
  readonly authority: Pick<Authority, 'renew'>;
  readonly shell: Pick<NodeShell, 'checkHealth'>;
  /** Returns the current containers. */
  readonly nodes: () => readonly Node[];
  /** Called after each step. */
  readonly report: ReportEvent;
  readonly signal: AbortSignal;
  /** The timeout of one attempt, and how long a step's failures are retried. Default: 60 s. */
  readonly withinMs?: number;
}

const steps = [
  { step: 'prepare', done: 'rotation.prepared' },
  { step: 'change', done: 'rotation.switched' },
  { step: 'finish', done: 'rotation.finished' },
] as const;
const retryMs = 500;

/** @throws {RegentError} `REGENT_RENEWAL_STOPPED` if a container does not complete a step in time; logins keep working */
export async function renewKeys({ authority, shell, nodes, report, signal, withinMs = 60_000 }: RenewalOptions): Promise<void> {
  for (const { step, done } of steps) {
    signal.throwIfAborted();
    await authority.renew(step);
    const deadlineMs = performance.now() + withinMs;
    const updated = new Set<string>();
    const missing = (): readonly Node[] => nodes().filter(({ taskId }) => !updated.has(taskId));
    while (missing().length > 0) {
      const outcomes = await Promise.all(
        missing().map(async (node) => {
          try {
            await shell.checkHealth(node, { mayServe: true }, AbortSignal.any([signal, AbortSignal.timeout(withinMs)]));
            updated.add(node.taskId);
            return null;
          } catch (error) {
            return `${node.taskId}: ${errorMessageOf(error)}`;
          }
        }),
      );
      const failure = outcomes.find((outcome) => outcome !== null);
      signal.throwIfAborted();
      if (failure === undefined) continue;
      if (performance.now() > deadlineMs)
        throw new RegentError('REGENT_RENEWAL_STOPPED', `cannot install the new keys in every container: ${failure}`, {
          next: 'Logins still work. When the cluster is healthy, run `./regent rotate` again.',
        });
      await pause(retryMs, undefined, { signal });
    }
    report(createEvent(done, { containers: updated.size }));
  }
}
