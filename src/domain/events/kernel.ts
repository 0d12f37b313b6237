/** Kernels in containers that are removed on purpose, and the roster of the containers that may run kernels. */
import { describeMissingSpace } from '../jupyter/kernels.ts';
import { defineEvent, task, taskAndReason } from './define.ts';

const taskAndKernels = { ...task, kernels: 'strings' } as const;

export const kernelEvents = {
  'kernel.awaited': defineEvent(
    'info',
    { ...taskAndKernels, timeoutSeconds: 'number' },
    (f) => `waiting up to ${f.timeoutSeconds} s for busy kernels in ${f.taskId}: ${f.kernels.join(', ')}`,
  ),
  'kernel.space_awaited': defineEvent(
    'warning',
    { ...taskAndKernels, missingMib: 'number', timeoutSeconds: 'number' },
    (f) => `waiting up to ${f.timeoutSeconds} s for ${describeMissingSpace(f.missingMib)}, to save ${f.kernels.join(', ')} in ${f.taskId}`,
  ),
  'kernel.interrupted': defineEvent(
    'warning',
    taskAndKernels,
    (f) => `interrupting the kernels in ${f.taskId} that are still busy: ${f.kernels.join(', ')}`,
  ),
  'kernel.saved': defineEvent('info', taskAndKernels, (f) => `saved the variables of ${f.kernels.join(', ')} in ${f.taskId}`),
  'kernel.save_failed': defineEvent('warning', taskAndReason, (f) => `cannot save variables in ${f.taskId}: ${f.reason}`),
  // The three lists have one item for each variable.
  'kernel.variables_lost': defineEvent(
    'warning',
    { ...taskAndKernels, variables: 'strings', reasons: 'strings' },
    (f) => `cannot keep these variables in ${f.taskId}: ${f.variables.join(', ')}`,
  ),
  'kernel.list_failed': defineEvent('warning', taskAndReason, (f) => `cannot list the kernels in ${f.taskId}: ${f.reason}`),
  'kernel.roster_failed': defineEvent(
    'warning',
    taskAndReason,
    (f) => `cannot send the container list to Jupyter on ${f.taskId}, retrying: ${f.reason}`,
  ),
};
