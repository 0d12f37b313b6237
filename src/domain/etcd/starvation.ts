import { createEvent } from '../events/catalog.ts';

/**
 * Returns the operator message for a container whose etcd is CPU-starved.
 *
 * @param container its hostname or task id
 * @param waitMsPerS milliseconds per second that etcd's threads, in total, were runnable but waiting for a CPU
 */
export function starvationMessage(container: string, waitMsPerS: number): string {
  return createEvent('container.starved', { taskId: container, waitMsPerS }).sentence;
}
