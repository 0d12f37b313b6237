/** The results of the checks of `doctor`, `up` and the preflight of `deploy`. */
import { RegentError, errorMessageOf } from '../../domain/errors.ts';

export interface Problem {
  readonly message: string;
  /** An imperative sentence. */
  readonly fix: string;
}

export type Result = { readonly status: 'ok'; readonly message: string } | (Problem & { readonly status: 'warning' | 'error' | 'skipped' });

export type Finding = Result & { readonly id: string };

/**
 * Checks by id. A check leaves nothing behind. It returns `null` if it does not apply, and may throw a `RegentError` whose next step is the
 * fix.
 */
export type Checks = Readonly<Record<string, () => Result | null | Promise<Result | null>>>;

export const ok = (message: string): Result => ({ status: 'ok', message });
export const warning = (message: string, fix: string): Result => ({ status: 'warning', message, fix });
export const error = (message: string, fix: string): Result => ({ status: 'error', message, fix });
export const skipped = (message: string, fix: string): Result => ({ status: 'skipped', message, fix });

export function failure(cause: unknown, level = error): Result {
  return level(
    errorMessageOf(cause),
    (cause instanceof RegentError ? cause.next : undefined) ?? 'Check that file or setting, and its permissions.',
  );
}

/** Runs the checks sequentially, because two may bind the same port. */
export async function runChecks(checks: Checks): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [id, check] of Object.entries(checks)) {
    const result = await Promise.try(check).catch(failure);
    if (result !== null) findings.push({ id, ...result });
  }
  return findings;
}
