/** Kernels as the daemon knows them. The notebook user controls what a container reports, so no safety decision depends on it. */
import type { RemovalCause } from '../events/container.ts';

export const kernelPlacements = ['leader', 'spread'] as const;
export type KernelPlacement = (typeof kernelPlacements)[number];

export interface Kernel {
  readonly id: string;
  /** `null` for a kernel without a session. */
  readonly notebook: string | null;
  /** Whether a cell is executing. */
  readonly busy: boolean;
}

export interface SavedKernels {
  /** Kernel ids. */
  readonly saved: readonly string[];
  readonly failed: readonly { readonly id: string; readonly reason: string }[];
}

export type PlannedCause = Exclude<RemovalCause, 'failure'>;

/** The planned removal of a container that waits for its busy kernels. */
export interface KernelWait {
  readonly taskId: string;
  readonly cause: PlannedCause;
  /** As `labelOf` names them. */
  readonly kernels: readonly string[];
  readonly timeoutMs: number;
}

/** The longest delay that a timer takes, about 24 days. */
export const maxKernelWaitMs = 2 ** 31 - 1;

export const isKernelPlacement = (value: unknown): value is KernelPlacement => kernelPlacements.some((each) => each === value);

export function isKernelWaitMs(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= maxKernelWaitMs;
}

export const labelOf = ({ id, notebook }: Kernel): string => notebook ?? `kernel ${id}`;
