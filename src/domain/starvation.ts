import { createEvent } from './events/catalog.ts';

/**
 * The sentence for operators about a container whose etcd waits for a CPU.
 *
 * @param container its name or task id
 * @param waitMsPerS milliseconds of each second that the threads of its etcd, taken together, were ready to run and did not
 */
export function starvedSentence(container: string, waitMsPerS: number): string {
  return createEvent('container.starved', { taskId: container, waitMsPerS }).sentence;
}
