import type { Need } from '../mesos/placement.ts';

/** The properties of a container that change only by replacing it. */
export interface ContainerSpec extends Need {
  readonly image: string;
  /** Another value makes a rollout replace the containers, so that they get the daemon's current settings. */
  readonly generation?: number;
}

export function isSameSpec(a: ContainerSpec | undefined, b: ContainerSpec): boolean {
  return a?.image === b.image && a.cpusMillis === b.cpusMillis && a.memMillis === b.memMillis && a.generation === b.generation;
}

export function describeSpec({ image, cpusMillis, memMillis }: ContainerSpec): string {
  return `${image}, ${cpusMillis / 1000} CPUs, ${memMillis / 1000} MiB`;
}
