/** Follows an operation that removes containers, and reports what happens to their kernels. */
import type { ApiClient } from '../api/client.ts';
import type { EventCode, RegentEvent } from '../domain/events/catalog.ts';
import { describeKernels, describeMissingSpace, describeWaiting, maxKernelWaitMs } from '../domain/jupyter/kernels.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import type { Options } from '../config/options.ts';
import { warn, type Output } from '../util/output.ts';
import { countdownOf, timeoutMsOf } from './deadline.ts';
import { stallReporter } from './stall-report.ts';

/** Part of a request. Without it, the daemon waits for work as long as it takes. */
export interface KernelWaitRequest {
  readonly kernelWaitMs?: number;
}

export type Until = (isDone: (status: ClusterStatus) => boolean) => Promise<ClusterStatus>;

type WaitStatus = Pick<ClusterStatus, 'kernelWait' | 'containers'>;

const outcomes: readonly EventCode[] = [
  'kernel.interrupted',
  'kernel.saved',
  'kernel.save_failed',
  'kernel.variables_lost',
  'kernel.list_failed',
];

export function kernelWaitOf(options: Options): KernelWaitRequest {
  const timeoutMs = timeoutMsOf(options);
  return timeoutMs === Infinity ? {} : { kernelWaitMs: Math.min(Math.ceil(timeoutMs), maxKernelWaitMs) };
}

export function describeKernelWait({ kernelWait, containers }: WaitStatus): string | null {
  if (kernelWait === undefined) return null;
  const { taskId, cause, kernels, timeoutMs, isSaving, missingMib } = kernelWait;
  const name = containers.find((container) => container.taskId === taskId)?.name ?? taskId;
  if (isSaving === true) return `saving variables on ${name}: ${describeKernels(kernels)}`;
  const awaited = missingMib === undefined ? 'work' : `${describeMissingSpace(missingMib)}, to save variables`;
  const waiting =
    timeoutMs === undefined && cause === 'maintenance'
      ? 'waiting until the maintenance window starts'
      : describeWaiting(timeoutMs === undefined ? null : Math.ceil(timeoutMs / 1_000));
  return `${waiting} for ${awaited} on ${name}: ${describeKernels(kernels)}`;
}

const isUnlimited = ({ kernelWait: wait }: WaitStatus): boolean =>
  wait !== undefined && wait.timeoutMs === undefined && wait.isSaving !== true && wait.cause !== 'maintenance';

const unlimitedAdvice = 'This wait has no limit. Stop that work or shut down its kernel, or repeat the command with --timeout to end it.';

/** Prints an event if it is the outcome of a wait for work. `--quiet` does not hide lost work. */
export function printOutcome({ code, fields, severity, sentence }: RegentEvent, output: Output): void {
  if (!outcomes.includes(code)) return;
  if (code === 'kernel.variables_lost')
    for (const [k, name] of fields.variables.entries())
      output.noteLost?.({ kernel: fields.kernels[k] ?? '', name, reason: fields.reasons[k] ?? '' });
  if (severity !== 'info') warn(output, sentence);
  else if (!output.quiet) output.err(`  ${sentence}\n`);
}

/** Returns a listener that prints each wait for work once. */
export function waitReporter(output: Output): (status: WaitStatus) => void {
  // A wait for space alternates with attempts to save.
  const shown = new Set<string>();
  let isAdvised = false;
  return (status) => {
    const waiting = describeKernelWait(status);
    if (waiting === null) return shown.clear();
    if (!shown.has(waiting) && !output.quiet) output.err(`  ${waiting}\n`);
    shown.add(waiting);
    if (isAdvised || output.quiet || !isUnlimited(status)) return;
    isAdvised = true;
    output.err(`  ${unlimitedAdvice}\n`);
  };
}

/** Returns a status listener that prints the waits for work and their outcomes. */
export function kernelReporter(output: Output): (status: ClusterStatus) => void {
  const reportWait = waitReporter(output);
  let printedMs: number | undefined;
  return (status) => {
    for (const event of status.decisions) if (event.atMs > (printedMs ?? Infinity)) printOutcome(event, output);
    printedMs = status.decisions.at(-1)?.atMs ?? printedMs ?? 0;
    reportWait(status);
  };
}

/** Like `ApiClient.until` with one deadline for all calls. A wait for work does not count, and the deadline restarts after it. */
export function untilMoved(api: Pick<ApiClient, 'until'>, timeoutMs: number, output: Output): Until {
  const reporters = [kernelReporter(output), stallReporter(output)];
  const report = (status: ClusterStatus): void => reporters.forEach((reporter) => reporter(status));
  let countdown = countdownOf(timeoutMs);
  return async (isDone) => {
    for (;;) {
      const status = await api.until((each) => (report(each), isDone(each) || each.kernelWait !== undefined), countdown);
      if (isDone(status)) return status;
      await api.until((each) => (report(each), each.kernelWait === undefined));
      countdown = countdownOf(timeoutMs);
    }
  };
}
