/** Builds a task id, which is readable, unique for the life of a cluster, and valid as an etcd member name and a hostname. */
export function taskIdOf(clusterName: string, slot: number, generation: string, incarnation: number): string {
  return `${clusterName}-s${slot}-g${generation}-i${incarnation}`;
}

/** Returns the slot number in a task id, starting at 0; `null` if the text is not a task id. */
export function slotOf(taskId: string): number | null {
  const slot = /-s(\d+)-g\d+-i\d+$/.exec(taskId)?.[1];
  return slot === undefined ? null : Number(slot);
}

/** Returns the generation in a task id; 0 if the text is not a task id. */
export function generationOf(taskId: string): number {
  return Number(/-s\d+-g(\d+)-i\d+$/.exec(taskId)?.[1] ?? 0);
}

/** Returns the incarnation in a task id, starting at 1; 0 if there is no task id. */
export function incarnationOf(taskId: string | null): number {
  return Number(/-s\d+-g\d+-i(\d+)$/.exec(taskId ?? '')?.[1] ?? 0);
}

/**
 * Whether the hostname belongs to another task. A container's own hostname is its task id. Any other form proves nothing: a containerizer
 * may have replaced the hostname, and `verify` names a container by its address.
 */
export function isOtherTask(hostname: string, taskId: string): boolean {
  return slotOf(hostname) !== null && slotOf(taskId) !== null && hostname !== taskId;
}
