/** Turns a requested change into a plan. */
import { fromSpec, toSpec, type AppliedSettings, type Change, type ChangePlan } from './changes.ts';
import { RegentError, UsageError } from '../errors.ts';
import { etcdLimits } from '../etcd/etcd-limits.ts';
import { describeSpec, isSameSpec } from '../containers/container-spec.ts';
import type { Need } from '../mesos/placement.ts';
import { isActive, isAdvancing, nextRollout, replacementOrder, type Rollout, type RolloutView } from './rollout.ts';

export interface RunningCluster {
  readonly applied: AppliedSettings;
  readonly rollout: Rollout | undefined;
  readonly view: RolloutView;
  readonly etcdQuotaMib: number | undefined;
  readonly etcdUsedMib: number;
  /** Each agent's total resources; empty if unknown. */
  readonly agents: readonly Need[];
  readonly nameOf: (taskId: string) => string | null;
}

/**
 * Plans a change of the running cluster. A change that agrees with the rollout in progress, or is empty, resumes that rollout.
 * @throws {RegentError} `REGENT_NOT_NOW` if a different rollout is in progress
 */
export function planChange(change: Change, cluster: RunningCluster): ChangePlan {
  const { applied, rollout: latest, view, etcdQuotaMib, etcdUsedMib, nameOf } = cluster;
  const rollout = rolloutFor(change, cluster);
  if (rollout !== null && rollout !== latest) requireCapacity(rollout.to, cluster);
  const from = { ...applied, ...(rollout && fromSpec(rollout.from)) };
  const to = {
    ...applied,
    ...(rollout && fromSpec(rollout.to)),
    logLevel: change.logLevel ?? applied.logLevel,
    ...(change.kernels !== undefined && { kernels: change.kernels }),
    ...(change.egress !== undefined && { egress: change.egress }),
  };
  const order = rollout === null ? [] : replacementOrder(rollout, view);
  const replace = order.map((taskId) => ({ taskId, name: nameOf(taskId), isLeader: taskId === view.leader }));
  const quotaBefore = etcdLimits(from.memMib, etcdQuotaMib).quotaMib;
  const quotaAfter = etcdLimits(to.memMib, etcdQuotaMib).quotaMib;
  if (rollout !== latest && quotaAfter < Math.min(quotaBefore, etcdUsedMib))
    throw new UsageError(`mem: etcd holds ${etcdUsedMib} MiB, but its quota would drop to ${quotaAfter} MiB`, {
      next: 'Choose more memory, or delete keys and wait for the compaction.',
    });
  const warnings = [
    ...(replace.length > 0
      ? ['each container is replaced once its cells, jobs and programs have ended; idle terminals stop, and kernels restart']
      : []),
    ...((from.egress === 'direct') === (to.egress === 'direct')
      ? []
      : ['running kernels and terminals keep their proxy variables until they restart']),
    ...(quotaAfter < quotaBefore ? [`the etcd quota follows the memory, and drops from ${quotaBefore} to ${quotaAfter} MiB`] : []),
  ];
  return { rolloutId: rollout?.id ?? null, isResumed: rollout === latest, from, to, replace, warnings };
}

function requireCapacity({ cpusMillis, memMillis }: Need, { agents, view }: RunningCluster): void {
  const capacity = agents.reduce((sum, agent) => sum + Math.floor(Math.min(agent.cpusMillis / cpusMillis, agent.memMillis / memMillis)), 0);
  if (agents.length === 0 || capacity >= view.size) return;
  const largest = (key: keyof Need): number => Math.max(...agents.map((agent) => agent[key])) / 1000;
  throw new UsageError(`the agents cannot hold ${view.size} containers of ${cpusMillis / 1000} CPUs and ${memMillis / 1000} MiB`, {
    next: `Choose smaller values. No agent has more than ${largest('cpusMillis')} CPUs or ${largest('memMillis')} MiB.`,
  });
}

function rolloutFor(
  { image, cpus, memMib, generation, kernels, logLevel, egress }: Change,
  { applied, rollout: latest, view }: RunningCluster,
): Rollout | null {
  const changesContainers = (image ?? cpus ?? memMib ?? generation) !== undefined;
  if (!changesContainers && ((kernels ?? logLevel ?? egress) !== undefined || !isActive(latest))) return null;
  const target = (base: Omit<AppliedSettings, 'logLevel'>): Rollout['to'] =>
    toSpec({
      ...base,
      image: image ?? base.image,
      cpus: cpus ?? base.cpus,
      memMib: memMib ?? base.memMib,
      ...(generation !== undefined && { generation }),
    });

  if (latest !== undefined && isActive(latest)) {
    if (isSameSpec(target(fromSpec(latest.to)), latest.to)) return latest;
    if (isAdvancing(latest))
      throw new RegentError('REGENT_NOT_NOW', `another rollout is in progress: ${describeSpec(latest.to)}`, {
        next: 'Wait for it with `./regent apply`, or roll it back with `./regent apply --abort`.',
      });
  }
  const current = toSpec(applied);
  // A daemon may have been restarted with untested settings, so a rollout falls back to what the leader runs.
  const proven = !isActive(latest) ? view.containers.find(({ taskId }) => taskId === view.leader)?.spec : undefined;
  const next = nextRollout(latest, proven ?? current, target(applied), current);
  const launched = { ...view, containers: view.containers.filter(({ phase }) => phase !== 'wanted') };
  return isSameSpec(next.to, current) && replacementOrder(next, launched).length === 0 ? null : next;
}
