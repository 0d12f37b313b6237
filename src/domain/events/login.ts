/** Logins and accounts. A refusal names a user only if the name is known, because a password may have been typed in its place. */
import { defineEvent } from './define.ts';

const user = { user: 'string' } as const;

export const loginEvents = {
  'login.accepted': defineEvent(
    'info',
    { ...user, method: 'string', address: 'string' },
    (f) => `${f.user} logged in from ${f.address} (${f.method})`,
  ),
  'login.refused': defineEvent(
    'warning',
    { user: 'string?', reason: 'string', address: 'string' },
    (f) => `refused a login${f.user === null ? '' : ` of ${f.user}`} from ${f.address}: ${f.reason}`,
  ),
  'login.ended': defineEvent('info', user, (f) => `${f.user} logged out`),
  'user.changed': defineEvent(
    'info',
    { ...user, change: 'string', detail: 'string?' },
    (f) => `user ${f.user}: ${f.change}${f.detail === null ? '' : ` (${f.detail})`}`,
  ),
};
