import { RegentError } from '../errors.ts';

export function unconfirmedError(gateways: readonly string[]): RegentError {
  const message = `the change is stored, but these gateways have not confirmed it, and may accept old logins: ${gateways.join(', ')}`;
  return new RegentError('REGENT_NOT_DONE', message, {
    next: 'Reconnect or stop them. For one that is gone for good, run `./regent users forget-gateway HOST:PORT`.',
  });
}
