/** How errors cross the API. */
import { RegentError, errorMessageOf } from '../domain/errors.ts';
import * as s from './schema.ts';

export const errorSchema = s.object({
  error: s.object({
    code: s.string('Stable identifier that starts with REGENT_'),
    message: s.string(),
    next: s.optional(s.string('What to do about it')),
  }),
});

export type ErrorBody = s.Infer<typeof errorSchema>;

const httpStatuses: Readonly<Record<string, number>> = {
  REGENT_USAGE: 400,
  REGENT_FORBIDDEN: 403,
  REGENT_UNKNOWN_ROUTE: 404,
  REGENT_METHOD_NOT_ALLOWED: 405,
  REGENT_NOT_NOW: 409,
  REGENT_BODY_TOO_LARGE: 413,
  REGENT_NODE_UNREACHABLE: 502,
  REGENT_STORE_UNREACHABLE: 503,
};

export const httpStatusOf = ({ error }: ErrorBody): number => httpStatuses[error.code] ?? 500;

export function encodeError(error: unknown): ErrorBody {
  if (!(error instanceof RegentError)) return { error: { code: 'REGENT_UNEXPECTED', message: errorMessageOf(error) } };
  return { error: { code: error.code, message: error.message, ...(error.next !== undefined && { next: error.next }) } };
}

/** `null` if the value is not an error body. */
export function decodeError(body: unknown): RegentError | null {
  const error = (body as Partial<ErrorBody> | null | undefined)?.error;
  if (typeof error?.code !== 'string' || typeof error.message !== 'string') return null;
  return new RegentError(error.code as `REGENT_${string}`, error.message, error.next === undefined ? {} : { next: error.next });
}

export const hasCode = (error: unknown, code: `REGENT_${string}`): boolean => error instanceof RegentError && error.code === code;

export const unsupportedByDaemon = (): RegentError =>
  new RegentError('REGENT_OLDER_CONTAINERS', 'the cluster runs an earlier release, which does not support this command', {
    next: 'Upgrade it with `./regent upgrade`.',
  });

export const unknownOutcome = (): RegentError =>
  new RegentError('REGENT_NOT_DONE', 'the daemon restarted, so the outcome is unknown', { next: 'Run `./regent status`.' });
