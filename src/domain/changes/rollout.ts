/** A rolling change of the containers: what is stored about it, and what to do next. */
import type { ContainerReport } from '../containers/container-reports.ts';
import { isSameSpec, type ContainerSpec } from '../containers/container-spec.ts';

/** In `canary`, at most one container is launched with the new spec. `complete` and `rolledBack` are final. */
export const rolloutPhases = ['canary', 'rolling', 'complete', 'rollingBack', 'rolledBack'] as const;

/** The latest rollout. Progress is not stored: it follows from the specs of the running containers. */
export interface Rollout {
  /** Counts the cluster's rollouts, from 1. */
  readonly id: number;
  readonly from: ContainerSpec;
  readonly to: ContainerSpec;
  readonly phase: (typeof rolloutPhases)[number];
  /** The cause of the rollback; otherwise empty. */
  readonly reason: string;
  /** Earlier specs, which the settings of a daemon or a standby may still hold. */
  readonly superseded: readonly ContainerSpec[];
}

type Container = Pick<ContainerReport, 'taskId' | 'phase' | 'address' | 'spec' | 'why' | 'isEvicted'>;

/** What a rollout knows of the cluster. */
export interface RolloutView {
  readonly size: number;
  readonly containers: readonly Container[];
  readonly leader: string | null;
  /** Whether Jupyter is routed to the leader. */
  readonly isServing: boolean;
  /** Why a container cannot be placed; empty if all can. */
  readonly shortage: string;
  /** Set while the removal of a container waits for busy kernels. */
  readonly isAwaitingKernels?: true;
}

export type RolloutStep =
  | { readonly kind: 'wait' | 'finish' }
  /** `blocked` may clear by itself, and is a failure if it lasts. */
  | { readonly kind: 'fail' | 'blocked'; readonly reason: string }
  | { readonly kind: 'check' | 'replaceFollower' | 'replaceLeader'; readonly taskId: string };

export function isAdvancing(rollout: Pick<Rollout, 'phase'> | undefined): boolean {
  return rollout?.phase === 'canary' || rollout?.phase === 'rolling';
}

export function isActive(rollout: Pick<Rollout, 'phase'> | undefined): boolean {
  return isAdvancing(rollout) || rollout?.phase === 'rollingBack';
}

export function nextRollout(latest: Rollout | undefined, from: ContainerSpec, to: ContainerSpec, configured: ContainerSpec): Rollout {
  const earlier = [configured, ...(latest === undefined ? [] : knownSpecs(latest))];
  const superseded = earlier.filter((spec, k) => earlier.findIndex((other) => isSameSpec(other, spec)) === k);
  return { id: (latest?.id ?? 0) + 1, from, to, phase: 'canary', reason: '', superseded };
}

const knownSpecs = ({ from, to, superseded }: Rollout): readonly ContainerSpec[] => [from, to, ...superseded];

/**
 * Returns the container spec that applies outside a rollout. The outcome of the last rollout overrides the daemon's settings, except for a
 * value that no rollout has seen: that was edited since.
 */
export function settledSpec(configured: ContainerSpec, rollout: Rollout | undefined): ContainerSpec {
  if (rollout === undefined) return configured;
  if (isActive(rollout)) return rollout.from;
  const outcome = rollout.phase === 'complete' ? rollout.to : rollout.from;
  const pick = <K extends keyof ContainerSpec>(key: K): ContainerSpec[K] =>
    knownSpecs(rollout).some((spec) => spec[key] === configured[key]) ? outcome[key] : configured[key];
  return { ...outcome, image: pick('image'), cpusMillis: pick('cpusMillis'), memMillis: pick('memMillis') };
}

/** The spec for the next launch. An untested spec goes only to a container that the quorum does not need. */
export function launchSpec(configured: ContainerSpec, rollout: Rollout | undefined, { size, containers }: RolloutView): ContainerSpec {
  if (rollout?.phase === 'rolling') return rollout.to;
  if (rollout?.phase !== 'canary') return settledSpec(configured, rollout);
  const oldMembers = containers.filter(({ phase, spec }) => phase === 'member' && !isSameSpec(spec, rollout.to));
  return oldMembers.length === size - 1 ? rollout.to : rollout.from;
}

/** Whether the rollout must replace the container. One whose spec is unknown is replaced by a rollout, and kept by a rollback. */
function isOutdated(rollout: Rollout, { spec }: Pick<Container, 'spec'>): boolean {
  if (isAdvancing(rollout)) return !isSameSpec(spec, rollout.to);
  return rollout.phase === 'rollingBack' && spec !== undefined && !isSameSpec(spec, rollout.from);
}

/** Whether the container has a spec that is untested or has failed. */
export function isOnTrial(rollout: Rollout | undefined, { spec }: Pick<Container, 'spec'>): boolean {
  return (rollout?.phase === 'canary' || rollout?.phase === 'rollingBack') && isSameSpec(spec, rollout.to);
}

/** Lists the outdated containers, followers first, so that Jupyter moves only once. */
export function replacementOrder(rollout: Rollout, { containers, leader }: RolloutView): readonly string[] {
  return containers
    .filter((container) => isOutdated(rollout, container))
    .map(({ taskId }) => taskId)
    .toSorted((a, b) => Number(a === leader) - Number(b === leader));
}

/**
 * Decides the next step of a rollout.
 * @param checked task ids of the new containers that have passed the health check
 */
export function nextStep(rollout: Rollout, view: RolloutView, checked: readonly string[]): RolloutStep {
  const { size, containers, leader, isServing, shortage } = view;
  const updated = isAdvancing(rollout) ? containers.filter(({ spec }) => isSameSpec(spec, rollout.to)) : [];
  // After the canary, a container that dies is only replaced, unless that keeps happening. A condemned one was found unhealthy.
  const isLossFatal = rollout.phase === 'canary' || checked.some((id) => !updated.some(({ taskId }) => taskId === id));
  const failed = updated.find(({ phase, isEvicted = false }) => !isEvicted && (phase === 'condemned' || (phase === 'lost' && isLossFatal)));
  if (failed !== undefined) return { kind: 'fail', reason: `${failed.taskId} failed: ${failed.why}` };
  if (isAdvancing(rollout) && shortage !== '') return { kind: 'blocked', reason: shortage };
  if (leader === null || containers.filter(({ phase }) => phase === 'member').length < size) return { kind: 'wait' };

  const unchecked = updated.find(({ taskId }) => !checked.includes(taskId));
  if (unchecked !== undefined) return { kind: 'check', taskId: unchecked.taskId };
  if (!isServing && updated.some(({ taskId }) => taskId === leader))
    return { kind: 'blocked', reason: `Jupyter does not serve on ${leader}` };

  const outdated = replacementOrder(rollout, view);
  // A rollback ends an outage first, as soon as another container can take over.
  const isLeaderUrgent = rollout.phase === 'rollingBack' && !isServing && outdated.includes(leader) && outdated.length < size;
  const next = isLeaderUrgent ? leader : outdated[0];
  if (next === undefined) return { kind: 'finish' };
  return { kind: next === leader ? 'replaceLeader' : 'replaceFollower', taskId: next };
}
