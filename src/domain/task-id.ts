/** Task ids are readable, unique for the life of a cluster, and valid as etcd member and host names. */
export function taskIdOf(clusterName: string, slot: number, generation: string, incarnation: number): string {
  return `${clusterName}-s${slot}-g${generation}-i${incarnation}`;
}

/** Which of the cluster's wanted containers a task is, counted from 0; `null` for what is no task id. */
export function slotOf(taskId: string): number | null {
  const slot = /-s(\d+)-g\d+-i\d+$/.exec(taskId)?.[1];
  return slot === undefined ? null : Number(slot);
}

/**
 * A container's own hostname is its task id. Any other form proves nothing: a containerizer may have replaced the hostname, and `verify`
 * names a container by its address.
 */
export function isOtherTask(hostname: string, taskId: string): boolean {
  return slotOf(hostname) !== null && slotOf(taskId) !== null && hostname !== taskId;
}
