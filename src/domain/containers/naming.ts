/**
 * Assigns hostnames so that NAME-0 is the leader, with as few changes as possible.
 *
 * A container keeps its identity (task id, address, host key) for life, while NAME-k can be reassigned. A dead container stays in the table
 * until it is replaced, so giving its hostname to the replacement is a substitution, and making the leader NAME-0 is one swap. The two
 * rules also cover a dead leader: the new leader swaps with the dead NAME-0, whose replacement then gets the new leader's old hostname.
 */
import { slotOf } from '../mesos/task-id.ts';

/** Task ids by hostname: `table[k]` holds NAME-k, and is `null` if no task has held it yet. */
export type NameTable = readonly (string | null)[];

/** An empty table for a cluster of `size` containers. */
export function emptyNames(size: number): NameTable {
  return Array.from({ length: size }, () => null);
}

/**
 * Resizes the table to `size` containers. A container keeps its hostname if that is still in range, and otherwise takes a free one.
 * Containers of removed slots are dropped.
 */
export function resizeNames(table: NameTable, size: number): NameTable {
  const staying = table.filter((holder) => holder !== null && (slotOf(holder) ?? 0) < size) as readonly string[];
  const kept = emptyNames(size).map((_, k) => staying.find((holder) => holder === table[k]) ?? null);
  return assignFreeNames(kept, staying);
}

/** Gives the hostname of `predecessor` to `successor`. Changes nothing if the predecessor has none or the successor already has one. */
export function replaceHolder(table: NameTable, predecessor: string, successor: string): NameTable {
  if (table.includes(successor)) return table;
  return table.map((holder) => (holder === predecessor ? successor : holder));
}

/** Gives every container that has no name the lowest free one, in the order given. */
export function assignFreeNames(table: NameTable, containers: readonly string[]): NameTable {
  const named = [...table];
  for (const container of containers) {
    if (named.includes(container)) continue;
    const free = named.indexOf(null);
    if (free < 0) break;
    named[free] = container;
  }
  return named;
}

/** Makes `leader` NAME-0 by one swap. Returns the same table if the leader is unknown or already NAME-0. */
export function nameLeader(table: NameTable, leader: string | null): NameTable {
  if (leader === null || table[0] === leader) return table;
  const place = table.indexOf(leader);
  if (place < 0) return table;
  const named = [...table];
  named[place] = table[0] ?? null;
  named[0] = leader;
  return named;
}

/** Returns the task that holds a hostname for the slot: its current task, or a dead predecessor. */
export function holderOf(table: NameTable, slot: number): string | null {
  return table.find((holder) => holder !== null && slotOf(holder) === slot) ?? null;
}

/**
 * Returns the desired table: each container has its predecessor's hostname or a free one, and the leader has NAME-0. Returns the same
 * object if nothing changes, or if the leader is not among the present containers.
 *
 * @param present the provisioned, running containers
 */
export function nextNames(
  table: NameTable,
  present: readonly { readonly taskId: string; readonly slot: number }[],
  leader: string | null,
): NameTable {
  if (leader === null || !present.some(({ taskId }) => taskId === leader)) return table;
  let names = table;
  for (const { taskId, slot } of present) {
    const predecessor = holderOf(names, slot);
    if (predecessor !== null) names = replaceHolder(names, predecessor, taskId);
  }
  names = assignFreeNames(
    names,
    present.map(({ taskId }) => taskId),
  );
  names = nameLeader(names, leader);
  return names.every((holder, k) => holder === table[k]) ? table : names;
}

/** Returns a container's hostname, NAME-k; `null` if it has none. */
export function nameOf(clusterName: string, table: NameTable, container: string): string | null {
  const place = table.indexOf(container);
  return place < 0 ? null : nameAt(clusterName, place);
}

/** The k-th name of a cluster, counted from 0. */
export function nameAt(clusterName: string, k: number): string {
  return `${clusterName}-${k}`;
}
