/** The TLS listener of the operator API. */
import { defineEvent, defineFailure } from './define.ts';

export const apiEvents = {
  'api.listen_failed': defineFailure('error', 'cannot serve the API on TLS, retrying'),
  'api.credentials_issued': defineEvent(
    'info',
    { user: 'string', expiresAt: 'string' },
    (f) => `issued API credentials to ${f.user}, valid until ${f.expiresAt}`,
  ),
  'api.credentials_revoked': defineEvent('info', {}, () => 'revoked all API credentials'),
};
