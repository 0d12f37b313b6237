import { defineEvent } from './define.ts';

export const rolloutEvents = {
  'rollout.started': defineEvent('info', { id: 'number', spec: 'string' }, (f) => `rollout ${f.id} started: ${f.spec}`),
  'rollout.check_passed': defineEvent('info', { taskId: 'string' }, (f) => `${f.taskId} passed its health check`),
  'rollout.check_failed': defineEvent(
    'warning',
    { taskId: 'string', reason: 'string' },
    (f) => `${f.taskId} failed a health check: ${f.reason}`,
  ),
  'rollout.completed': defineEvent('info', { id: 'number' }, (f) => `rollout ${f.id} is complete`),
  'rollout.failed': defineEvent('error', { id: 'number', reason: 'string' }, (f) => `rolling back rollout ${f.id}: ${f.reason}`),
  'rollout.rolled_back': defineEvent('warning', { id: 'number' }, (f) => `rollout ${f.id} was rolled back`),
  'settings.overridden': defineEvent(
    'warning',
    { settings: 'strings' },
    (f) => `values set by \`./regent apply\` override this daemon's settings: ${f.settings.join(', ')}`,
  ),
};
