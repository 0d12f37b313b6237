/** Starts simulated rollouts, and checks them against what really runs. */
import { describeSpec, isSameSpec, type ContainerSpec } from '../domain/containers/container-spec.ts';
import { isActive, settledSpec } from '../domain/changes/rollout.ts';
import { initialSpec } from './daemons.ts';
import { defectOf } from './images.ts';
import type { SimWorld } from './world.ts';

/** Starts a rollout, as `regent apply` does. Returns false if no daemon receives the command. */
export function startRollout(world: SimWorld, change: Partial<ContainerSpec>): boolean {
  const from = settledSpec(initialSpec, world.store.rollout);
  return world.daemons.order(world.daemonPlace, { type: 'rollout.start', from, to: { ...from, ...change }, configured: initialSpec });
}

/** Another container with the same image, if the health check can detect that this image is broken. */
export function secondCanary({ store }: SimWorld, taskId: string): string | null {
  const image = store.intents.get(taskId)?.spec?.image ?? '';
  if (defectOf(image) === undefined || defectOf(image) === 'serving') return null;
  return [...store.intents.values()].find((other) => other.taskId !== taskId && other.spec?.image === image)?.taskId ?? null;
}

/** Describes why the last rollout has not converged; `null` once every container runs the resulting spec. */
export function unfinishedRollout(world: SimWorld): string | null {
  const { rollout } = world.store;
  const actor = world.daemons.actorOf(world.daemonPlace ?? '')?.getSnapshot().children.rollout;
  const isBusy = actor?.getSnapshot().hasTag('idle') === false;
  if (isBusy || isActive(rollout)) return `a rollout is in progress (${rollout?.phase ?? 'not stored'})`;
  const spec = settledSpec(initialSpec, rollout);
  if (defectOf(spec.image) !== undefined) return `the rollout of ${spec.image} is complete`;
  const other = world.containers.livingOf(world.name).find(({ taskId, image }) => {
    const task = world.mesos.tasks.get(taskId);
    return !isSameSpec(task && { ...task, image }, spec);
  });
  return other === undefined ? null : `${other.taskId} does not run ${describeSpec(spec)}`;
}
