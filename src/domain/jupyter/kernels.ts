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

export interface UnsavedVariable {
  /** `*` if the kernel could not name its variables. */
  readonly name: string;
  readonly reason: string;
}

export interface LostVariable extends UnsavedVariable {
  /** As `labelOf` names it. */
  readonly kernel: string;
}

/** A save gets `withinMs`, and up to `extraMs` more while it makes progress. */
export interface SaveDeadline {
  readonly withinMs: number;
  readonly extraMs: number;
}

export interface SavedKernels {
  /** Kernel ids. */
  readonly saved: readonly string[];
  readonly failed: readonly { readonly id: string; readonly reason: string }[];
  /** The variables that saved or failed kernels have left out. An image before 0.7.0 does not report them. */
  readonly unsaved?: readonly { readonly id: string; readonly variables: readonly UnsavedVariable[] }[];
}

export type PlannedCause = Exclude<RemovalCause, 'failure'>;

/** The planned removal of a container that waits for its busy kernels. */
export interface KernelWait {
  readonly taskId: string;
  readonly cause: PlannedCause;
  /** As `labelOf` names them. */
  readonly kernels: readonly string[];
  readonly timeoutMs: number;
  /** Present while the kernels save their variables. */
  readonly isSaving?: boolean;
}

/** The longest delay that a timer takes, about 24 days. */
export const maxKernelWaitMs = 2 ** 31 - 1;

export const isKernelPlacement = (value: unknown): value is KernelPlacement => kernelPlacements.some((each) => each === value);

export function isKernelWaitMs(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= maxKernelWaitMs;
}

export const labelOf = ({ id, notebook }: Kernel): string => notebook ?? `kernel ${id}`;
