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

/** What the planned removal of a container may wait for: a kernel, the run of a job, or a user's program. */
export interface Work extends Kernel {
  /** A program in a terminal, in an SSH login or in the background. `notebook` describes it. An image before 0.9.0 lists none. */
  readonly isProgram?: true;
  /** It has run code, and cannot save variables, because it is not an IPython kernel. */
  readonly isUnsavable?: true;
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
  /** Whether a busy kernel postpones the save, instead of being interrupted. */
  readonly mayWait?: boolean;
}

export interface SavedKernels {
  /** Kernel ids. */
  readonly saved: readonly string[];
  readonly failed: readonly { readonly id: string; readonly reason: string }[];
  /** The variables that saved or failed kernels have left out. */
  readonly unsaved?: readonly { readonly id: string; readonly variables: readonly UnsavedVariable[] }[];
  /** An estimate of the space that these need beyond what the share has. */
  readonly missingBytes?: number;
  /** Work has started since the last poll, so the save must be repeated. Only with `mayWait`. */
  readonly isBusy?: boolean;
}

export type PlannedCause = Exclude<RemovalCause, 'failure'>;

/** The planned removal of a container that waits for its work. */
export interface KernelWait {
  readonly taskId: string;
  readonly cause: PlannedCause;
  /** The labels of the kernels, jobs and programs. */
  readonly kernels: readonly string[];
  /** Absent if the wait has no time limit. */
  readonly timeoutMs?: number;
  /** Present while the kernels save their variables. */
  readonly isSaving?: boolean;
  /** Present while their variables do not fit on the share; 0 if the amount is unknown. */
  readonly missingMib?: number;
}

/** The longest delay that a timer takes, about 24 days. */
export const maxKernelWaitMs = 2 ** 31 - 1;

export const isKernelPlacement = (value: unknown): value is KernelPlacement => kernelPlacements.some((each) => each === value);

export function isKernelWaitMs(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= maxKernelWaitMs;
}

export const labelOf = ({ id, notebook }: Kernel): string => notebook ?? `kernel ${id}`;

/** The label of a kernel that holds up a removal until it is saved or shut down. */
export const unsavedLabel = (label: string): string => `${describeKernel(label)} (its variables cannot be saved)`;

/** The labels of the work that a removal would end. */
export const awaitedWork = (work: readonly Work[]): readonly string[] =>
  work.flatMap((each) => (each.busy ? labelOf(each) : each.isUnsavable === true ? unsavedLabel(labelOf(each)) : []));

/** How much the removal of a container disturbs its users: 0 without kernels, 1 if all can move with their variables, and 2 with work. */
export const removalCost = (work: readonly Work[]): number => (awaitedWork(work).length > 0 ? 2 : Math.min(work.length, 1));

/** Begins the message about a wait. @param timeoutSeconds `null` for no limit */
export const describeWaiting = (timeoutSeconds: number | null): string =>
  timeoutSeconds === null ? 'waiting' : `waiting up to ${timeoutSeconds} s`;

/** VS Code gives a local notebook's session a path with two UUIDs. */
export const vsCodeSuffix = /-jvsc-[0-9a-f-]{36,73}\.ipynb$/;

/** Shortens a label for a message. */
export const describeKernel = (label: string): string => label.replace(vsCodeSuffix, '.ipynb (VS Code)');

export const describeKernels = (labels: readonly string[]): string => labels.map(describeKernel).join(', ');

export const labelIn = (kernels: readonly Kernel[], id: string): string =>
  labelOf(kernels.find((kernel) => kernel.id === id) ?? { id, notebook: null, busy: false });

export function lostVariablesOf({ failed, unsaved = [] }: SavedKernels, kernels: readonly Kernel[]): readonly LostVariable[] {
  const unnamed = failed.map(({ id, reason }) => ({ id, variables: [{ name: '*', reason }] }));
  const byKernel = new Map([...unnamed, ...unsaved].map(({ id, variables }) => [id, variables]));
  return [...byKernel].flatMap(([id, variables]) => variables.map((variable) => ({ kernel: labelIn(kernels, id), ...variable })));
}

/** The labels of the kernels that have variables, and whose save has failed altogether. */
export function failedKernelsOf(result: SavedKernels, kernels: readonly Kernel[]): readonly string[] {
  const losing = new Set(lostVariablesOf(result, kernels).map(({ kernel }) => kernel));
  return result.failed.map(({ id }) => labelIn(kernels, id)).filter((label) => losing.has(label));
}

/** Matches the text, so that it also holds for the kernels that an upgrade moves. What an earlier move has lost is "not restored". */
export const lacksSpace = ({ reason }: UnsavedVariable): boolean =>
  /^(?!not restored).*(not enough free space on the share|No space left on device|Disk quota exceeded|File too large)/.test(reason);

export const describeMissingSpace = (missingMib: number): string =>
  `${missingMib > 0 ? `about ${missingMib} MiB ` : ''}more free space on the share`;
