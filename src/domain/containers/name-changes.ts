import { createEvent, type RegentEvent } from '../events/catalog.ts';
import { nameAt, type NameTable } from './naming.ts';

/** The events that report how one table of hostnames became another. A swap with NAME-0 is one event. */
export function nameChanges(clusterName: string, before: NameTable, after: NameTable): readonly RegentEvent[] {
  const [deposed = null] = before;
  const leaderWasAt = after[0] == null ? -1 : before.indexOf(after[0]);
  const isSwap = deposed !== null && leaderWasAt > 0;
  return after.flatMap((taskId, k) => {
    if (taskId === null || taskId === before[k] || (isSwap && taskId === deposed)) return [];
    const hostname = nameAt(clusterName, k);
    if (!isSwap || k > 0) return createEvent('names.assigned', { taskId, hostname });
    return createEvent('names.swapped', { taskId, hostname, vacated: nameAt(clusterName, leaderWasAt), previous: deposed });
  });
}
