/** What `regent apply` changes on a running cluster, in the units of the settings. */
import type { ContainerSpec } from '../containers/container-spec.ts';
import type { KernelPlacement } from '../jupyter/kernels.ts';
import type { Rollout } from './rollout.ts';

export interface ContainerSettings {
  readonly image: string;
  readonly cpus: number;
  readonly memMib: number;
  /** See `ContainerSpec`. */
  readonly generation?: number;
}

export interface AppliedSettings extends ContainerSettings {
  readonly logLevel: string;
  readonly kernels?: KernelPlacement;
  /** Separated by commas. */
  readonly egress?: string;
}

/** An omitted setting keeps its value. */
export type Change = { readonly [K in keyof AppliedSettings]?: AppliedSettings[K] | undefined };

export interface ChangePlan {
  /** The rollout that carries out the change; `null` if it needs none. */
  readonly rolloutId: number | null;
  /** Whether that rollout was already in progress. */
  readonly isResumed: boolean;
  readonly from: AppliedSettings;
  readonly to: AppliedSettings;
  /** The containers to replace, in replacement order. */
  readonly replace: readonly { readonly taskId: string; readonly name: string | null; readonly isLeader: boolean }[];
  readonly warnings: readonly string[];
}

export interface RolloutStatus extends Omit<Rollout, 'from' | 'to' | 'superseded'> {
  readonly from: ContainerSettings;
  readonly to: ContainerSettings;
}

export function toSpec({ image, cpus, memMib, generation }: ContainerSettings): ContainerSpec {
  return { image, cpusMillis: Math.round(cpus * 1000), memMillis: memMib * 1000, ...(generation !== undefined && { generation }) };
}

export function fromSpec({ image, cpusMillis, memMillis, generation }: ContainerSpec): ContainerSettings {
  return { image, cpus: cpusMillis / 1000, memMib: memMillis / 1000, ...(generation !== undefined && { generation }) };
}

/** A generation that no container has: the id of the next rollout. */
export const nextGeneration = (latest: Pick<Rollout, 'id'> | undefined): number => (latest?.id ?? 0) + 1;

/** The settings that differ, by their flag names. */
export function differences(from: AppliedSettings, to: AppliedSettings): readonly { flag: string; from: string; to: string }[] {
  const flags = [
    ['image', 'image'],
    ['cpus', 'cpus'],
    ['memMib', 'mem'],
    ['kernels', 'kernels'],
    ['logLevel', 'log-level'],
    ['egress', 'egress'],
  ] as const;
  return flags.filter(([key]) => from[key] !== to[key]).map(([key, flag]) => ({ flag, from: String(from[key]), to: String(to[key]) }));
}
