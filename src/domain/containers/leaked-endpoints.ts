/** Decides, without access to the agents, whether a container's Calico endpoints have outlived it. If in doubt, they are kept. */

export interface EndpointOwner {
  /** The agent's hostname. */
  readonly node: string;
  /** From the task's labels; `undefined` for other workloads. */
  readonly cluster: string | undefined;
  readonly taskId: string | undefined;
}

export interface MesosInventory {
  readonly activeAgents: readonly string[];
  /** Of all frameworks, unreachable tasks included. */
  readonly taskIds: readonly string[];
}

interface Cluster {
  readonly name: string;
  /** The tasks that the daemon manages. */
  readonly taskIds: readonly string[];
}

/** Whether the endpoints belong to this cluster, but to none of its current tasks. An address without an endpoint has no known owner. */
export function isUnaccounted(endpoints: readonly EndpointOwner[], { name, taskIds }: Cluster): boolean {
  return (
    endpoints.length > 0 && endpoints.every(({ cluster, taskId }) => cluster === name && taskId !== undefined && !taskIds.includes(taskId))
  );
}

/**
 * Whether the endpoints belong to this cluster, but to no task that it or Mesos knows. Also requires that the endpoints' agents are active,
 * because the Mesos master's task list is complete only for active agents.
 */
export function isLeaked(endpoints: readonly EndpointOwner[], cluster: Cluster, mesos: MesosInventory): boolean {
  return (
    isUnaccounted(endpoints, { ...cluster, taskIds: [...cluster.taskIds, ...mesos.taskIds] }) &&
    endpoints.every(({ node }) => mesos.activeAgents.includes(node))
  );
}
