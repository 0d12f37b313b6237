/** An error that is shown to an operator. It carries a stable code to search for, the cause, and the next step. */
export class RegentError extends Error {
  /** Stable, greppable: `REGENT_…`. */
  readonly code: string;
  /** The suggested next step, as an imperative sentence; `undefined` if there is none. */
  readonly next: string | undefined;

  constructor(code: `REGENT_${string}`, message: string, options: { cause?: unknown; next?: string } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'RegentError';
    this.code = code;
    this.next = options.next;
  }
}

/** The arguments or the configuration are wrong: exit status 2. */
export class UsageError extends RegentError {
  constructor(message: string, options: { cause?: unknown; next?: string } = {}) {
    super('REGENT_USAGE', message, options);
    this.name = 'UsageError';
  }
}

/** The machine lacks a prerequisite: exit status 3. */
export class MachineError extends RegentError {
  constructor(message: string, options: { cause?: unknown; next?: string } = {}) {
    super('REGENT_MACHINE', message, options);
    this.name = 'MachineError';
  }
}

/** Returns an error's message for an operator. Aborts and timeouts get one fixed message instead of a library's own wording. */
export function errorMessageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.name === 'AbortError' || error.name === 'TimeoutError' ? 'no answer in time' : error.message;
}
