/** Kernels in containers that are removed on purpose, and the roster of the containers that may run kernels. */
import { describeKernel, describeKernels, describeMissingSpace, describeWaiting } from '../jupyter/kernels.ts';
import { defineEvent, task, taskAndReason } from './define.ts';

const taskAndKernels = { ...task, kernels: 'strings' } as const;

export const kernelEvents = {
  'kernel.awaited': defineEvent(
    'info',
    { ...taskAndKernels, timeoutSeconds: 'number?' },
    (f) => `${describeWaiting(f.timeoutSeconds)} for work in ${f.taskId}: ${describeKernels(f.kernels)}`,
  ),
  'kernel.space_awaited': defineEvent(
    'warning',
    { ...taskAndKernels, missingMib: 'number', timeoutSeconds: 'number?' },
    (f) =>
      `${describeWaiting(f.timeoutSeconds)} for ${describeMissingSpace(f.missingMib)}, ` +
      `to save ${describeKernels(f.kernels)} in ${f.taskId}`,
  ),
  'kernel.interrupted': defineEvent(
    'warning',
    taskAndKernels,
    (f) => `interrupting the work in ${f.taskId}: ${describeKernels(f.kernels)}`,
  ),
  'kernel.saved': defineEvent('info', taskAndKernels, (f) => `saved the variables of ${describeKernels(f.kernels)} in ${f.taskId}`),
  'kernel.save_failed': defineEvent('warning', taskAndReason, (f) => `cannot save variables in ${f.taskId}: ${f.reason}`),
  // The three lists have one item for each variable.
  'kernel.variables_lost': defineEvent('warning', { ...taskAndKernels, variables: 'strings', reasons: 'strings' }, (f) => {
    const names = f.variables.map((name, k) => (name === '*' ? `the unsaved ones of ${describeKernel(f.kernels[k] ?? '')}` : name));
    return `cannot keep these variables in ${f.taskId}: ${names.join(', ')}`;
  }),
  'kernel.list_failed': defineEvent('warning', taskAndReason, (f) => `cannot list the kernels in ${f.taskId}: ${f.reason}`),
  'kernel.roster_failed': defineEvent(
    'warning',
    taskAndReason,
    (f) => `cannot send the container list to Jupyter on ${f.taskId}, retrying: ${f.reason}`,
  ),
};
