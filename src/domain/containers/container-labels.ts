/** How containers are named in text for people: in the inspector, `history` and `chaos`. Programs get task ids. */

/** Hostnames by task id. */
export type HostnamesByTask = { readonly [taskId: string]: string };

/** Matches task ids, and captures the slot and the incarnation. */
const taskIds = /\b[a-z][a-z0-9-]*-s(\d+)-g\w+-i(\d+)\b/g;
const uuids = /\b([\da-f]{8})(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;

export const taskIdsIn = (text: string): readonly string[] => text.match(taskIds) ?? [];

/**
 * A container's label, such as `demo-0 (s2-i1)`. Hostnames move between containers, so the label adds the slot and incarnation from the
 * task id. They stand alone while the container has no hostname.
 */
export function containerLabel(taskId: string, hostname: string | null | undefined): string {
  const handle = taskId.replaceAll(taskIds, 's$1-i$2');
  if (hostname == null) return handle;
  return handle === taskId ? hostname : `${hostname} (${handle})`;
}

/** Replaces the task ids in a text with labels, and shortens each UUID to its first eight digits. */
export function withContainerLabels(text: string, hostnames: HostnamesByTask): string {
  return text.replaceAll(taskIds, (taskId) => containerLabel(taskId, hostnames[taskId])).replaceAll(uuids, '$1');
}

export function hostnamesByTask(containers: readonly { readonly taskId: string; readonly name: string | null }[]): HostnamesByTask {
  return Object.fromEntries(containers.flatMap(({ taskId, name }) => (name === null ? [] : [[taskId, name]])));
}
