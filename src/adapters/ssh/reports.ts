/** Follows the reports of a container's supervisor. */
import { errorMessageOf } from '../../domain/errors.ts';
import { clientUrlOf } from '../../domain/etcd/membership.ts';
import type { Node, NodeEvent } from '../../ports/node-shell.ts';
import { hasListenerExited } from '../listener.ts';
import { parseKernels } from './kernels.ts';
import { printable } from './output.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';

/** A killed process keeps its port open for some tens of milliseconds. */
const etcdExitTimeoutMs = 400;
const kernelMark = 'kernel ';

export function watchReports(pool: ConnectionPool, node: Node, onEvent: (event: NodeEvent) => void): { stop(): void } {
  const controller = new AbortController();
  let following: { stop(): void } | undefined;
  let followingKernels: { stop(): void } | undefined;
  /** Reports a broken connection, and whether etcd has died. A killed container breaks its connections long before Mesos reports it. */
  const reportDisconnect = async (why: string): Promise<void> => {
    const hasDied = await hasListenerExited(node.address, Number(new URL(clientUrlOf(node.address)).port), etcdExitTimeoutMs);
    if (controller.signal.aborted) return;
    if (hasDied) onEvent({ kind: 'died', service: 'etcd', isRequested: false });
    onEvent({ kind: 'disconnected', why });
  };
  pool.connection(node, controller.signal).then(
    (connection) => {
      if (controller.signal.aborted) return;
      following = connection.follow(
        script('follow-reports', kernelMark),
        (line) => {
          const event = parseEvent(line);
          if (event !== null) onEvent(event);
        },
        (why) => void reportDisconnect(why),
      );
      // Kernel lists use their own channel, so that a long line from the notebook user cannot interleave with the supervisor's reports.
      followingKernels = connection.follow(
        script('kernels', 'follow'),
        (line) => {
          const kernels = parseKernels(line);
          if (kernels !== null) onEvent({ kind: 'kernels', kernels });
        },
        () => undefined,
      );
    },
    (error: unknown) => onEvent({ kind: 'disconnected', why: errorMessageOf(error) }),
  );
  return {
    stop() {
      controller.abort();
      following?.stop();
      followingKernels?.stop();
    },
  };
}

function parseEvent(line: string): NodeEvent | null {
  try {
    if (line.startsWith(kernelMark)) {
      const { kernelOf, outOfMemory, diskFilledBy, stopped, deletedMib, freeMib } = JSON.parse(line.slice(kernelMark.length)) as Readonly<
        Record<string, unknown>
      >;
      if (typeof diskFilledBy === 'string' && typeof stopped === 'string' && typeof deletedMib === 'number' && typeof freeMib === 'number')
        return { kind: 'diskFilled', path: printable(diskFilledBy), stopped: printable(stopped), deletedMib, freeMib };
      if (typeof kernelOf !== 'string') return null;
      return { kind: 'kernelEnded', notebook: printable(kernelOf), outOfMemory: typeof outOfMemory === 'boolean' ? outOfMemory : null };
    }
    // In the supervisor's report, `wanted` means that the service should still be running.
    const { service, wanted: shouldRun } = JSON.parse(line) as { service: string; wanted: boolean };
    return { kind: 'died', service, isRequested: !shouldRun };
  } catch {
    return null;
  }
}
