/** Turns a failure into a value, for optional work, and for reads of what may be missing, damaged or gone. */

/** The result of `work`; `null` if it throws. */
export function attempt<T>(work: () => T): T | null {
  try {
    return work();
  } catch {
    return null;
  }
}

export const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );
