import { defineEvent } from './define.ts';

export const backupEvents = {
  'backup.started': defineEvent('info', { repository: 'string', isScheduled: 'boolean' }, (f) => `backing up to ${f.repository}`),
  'backup.completed': defineEvent(
    'info',
    { repository: 'string', id: 'string', bytes: 'number' },
    (f) => `backup ${f.id} is saved in ${f.repository}`,
  ),
  'backup.warning': defineEvent(
    'warning',
    { id: 'string', reasons: 'strings' },
    (f) => `backup ${f.id}: ${f.reasons.slice(0, 3).join('; ')}`,
  ),
  'backup.failed': defineEvent('error', { repository: 'string', reason: 'string' }, (f) => `backup to ${f.repository} failed: ${f.reason}`),
  'backup.cancelled': defineEvent('warning', { repository: 'string' }, (f) => `backup to ${f.repository} was cancelled`),
  'backup.expired': defineEvent('info', { ids: 'strings' }, (f) => `deleted expired backups: ${f.ids.join(', ')}`),
};
