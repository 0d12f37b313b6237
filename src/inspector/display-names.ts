/**
 * Decides the hostname by which the page calls each container. It is the assigned one, except that a container is renamed only once it
 * follows the current leader or has the new hosts file. A dead leader thus stays NAME-0 in every later line, although the table already
 * reserves another hostname for its replacement.
 */
import { containerLabel, type HostnamesByTask } from '../domain/containers/container-labels.ts';
import { parseHostsTable } from '../domain/containers/hosts-table.ts';
import { nameAt } from '../domain/containers/naming.ts';
import type { ClusterFacts, ContainerFacts } from './facts.ts';

/** How many replaced containers keep their hostnames, for the log lines that still mention them. */
const keptDeparted = 18;

/**
 * Adds `displayNames` and each container's `label`.
 *
 * @param before the `displayNames` of the previous facts
 * @param hostsFiles the hosts file that each container is known to have, by task id
 */
export function withDisplayNames(
  facts: ClusterFacts,
  before: HostnamesByTask = {},
  hostsFiles: Readonly<Record<string, string>> = {},
): ClusterFacts {
  const containers = Object.values(facts.containers);
  const current: Record<string, string> = {};
  // The table may name a dead container that this daemon has never managed.
  for (const [k, taskId] of facts.names.entries()) if (taskId !== null) current[taskId] = before[taskId] ?? nameAt(facts.name, k);
  for (const container of containers) {
    const { taskId, name, address } = container;
    const isRenamed =
      name !== null &&
      name !== before[taskId] &&
      (followsLeader(container, facts) || parseHostsTable(hostsFiles[taskId] ?? '', facts.name).get(name) === (address ?? ''));
    const shown = isRenamed ? name : (before[taskId] ?? name);
    if (shown != null) current[taskId] = shown;
  }
  const departed = Object.entries(before).filter(([taskId]) => current[taskId] === undefined);
  const labelled = containers.map((each) => [each.slot, { ...each, label: containerLabel(each.taskId, current[each.taskId]) }] as const);
  return {
    ...facts,
    containers: Object.fromEntries(labelled),
    displayNames: { ...Object.fromEntries(departed.slice(-keptDeparted)), ...current },
  };
}

/** The containers in the table that are called NAME-0: the leader, and any predecessor that has not learned its new hostname. */
export function shownAsLeader({ name, names, displayNames = {} }: ClusterFacts): readonly string[] {
  return names.flatMap((taskId) => (taskId !== null && displayNames[taskId] === nameAt(name, 0) ? taskId : []));
}

/** Whether the container is the leader or follows it. The term decides, because `etcd.healthy` is stale right after an election. */
function followsLeader({ taskId, etcd }: ContainerFacts, { leader }: ClusterFacts): boolean {
  return leader !== null && (taskId === leader.taskId || etcd.raftTerm === leader.raftTerm);
}
