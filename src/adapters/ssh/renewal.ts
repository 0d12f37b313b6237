/**
 * New keys for logins, step by step: at each step every container has what it needs for the next, so that no login fails on the way. After
 * an interruption the same call goes on where it stopped.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import type { Node, NodeShell } from '../../ports/node-shell.ts';
import type { Authority } from './authority.ts';

export interface RenewalOptions {
  readonly authority: Pick<Authority, 'renew'>;
  readonly shell: Pick<NodeShell, 'tend'>;
  /** The containers that there are now. */
  readonly nodes: () => readonly Node[];
  /** Called after each step. */
  readonly report: ReportEvent;
  readonly signal: AbortSignal;
  /** For all containers to take a step. */
  readonly withinMs?: number;
}

const steps = [
  { step: 'prepare', done: 'rotation.prepared' },
  { step: 'change', done: 'rotation.switched' },
  { step: 'finish', done: 'rotation.finished' },
] as const;
const againMs = 500;

/** @throws {RegentError} `REGENT_RENEWAL_STOPPED` where a container does not take a step; logins go on working */
export async function renewKeys({ authority, shell, nodes, report, signal, withinMs = 60_000 }: RenewalOptions): Promise<void> {
  for (const { step, done } of steps) {
    signal.throwIfAborted();
    await authority.renew(step);
    const untilMs = performance.now() + withinMs;
    const told = new Set<string>();
    const missing = (): readonly Node[] => nodes().filter(({ taskId }) => !told.has(taskId));
    while (missing().length > 0) {
      const outcomes = await Promise.all(
        missing().map(async (node) => {
          try {
            await shell.tend(node, { mayServe: true }, AbortSignal.any([signal, AbortSignal.timeout(withinMs)]));
            told.add(node.taskId);
            return null;
          } catch (error) {
            return `${node.taskId}: ${wordsOf(error)}`;
          }
        }),
      );
      const why = outcomes.find((outcome) => outcome !== null);
      signal.throwIfAborted();
      if (why === undefined) continue;
      if (performance.now() > untilMs)
        throw new RegentError('REGENT_RENEWAL_STOPPED', `cannot install the new keys in every container: ${why}`, {
          next: 'Logins still work. When the cluster is healthy, run `./regent rotate` again.',
        });
      await pause(againMs, undefined, { signal });
    }
    report(createEvent(done, { containers: told.size }));
  }
}
