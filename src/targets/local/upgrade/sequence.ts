/** The order of a rolling upgrade's steps, and what follows a failure. The effects are injected. */
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { UpgradeRecord } from './record.ts';

/** Each step must be safe to repeat. */
export type UpgradeSteps = Readonly<Record<UpgradeRecord['step'], () => Promise<unknown>>>;

/**
 * The record to continue with. An unfinished upgrade to another version is redirected, and still rolls back to its own origin.
 *
 * @param running describes the cluster as it is now
 */
export function recordFor(
  to: string,
  unfinished: UpgradeRecord | null,
  running: Pick<UpgradeRecord, 'from' | 'previousFiles'>,
): UpgradeRecord {
  if (unfinished?.to === to) return unfinished;
  const { from, previousFiles } = unfinished?.step === 'commit' ? { ...running, from: unfinished.to } : (unfinished ?? running);
  return { from, to, previousFiles, step: 'services' };
}

/** @throws {RegentError} `REGENT_ROLLED_BACK` after a rollback. Any other error leaves the record for the next attempt. */
export async function runUpgrade(record: UpgradeRecord, steps: UpgradeSteps, save: (record: UpgradeRecord | null) => void): Promise<void> {
  const failure = await runSteps(record, steps, save);
  if (failure !== null)
    throw new RegentError('REGENT_ROLLED_BACK', `the upgrade to ${record.to} failed: ${failure}`, {
      next: `The cluster was rolled back to ${record.from}. Fix the cause, then repeat the command.`,
    });
}

/** Continues at the record's step, and resolves to the reason for a rollback, or to `null`. A change of settings has the same steps. */
export async function runSteps<R extends Pick<UpgradeRecord, 'step' | 'failure'>>(
  record: R,
  steps: UpgradeSteps,
  save: (record: R | null) => void,
): Promise<string | null> {
  const { step, failure = '' } = record;
  save(record);
  try {
    await steps[step]();
  } catch (error) {
    if (!needsRollback(step, error)) throw error;
    return runSteps({ ...record, step: 'rollback', failure: errorMessageOf(error) }, steps, save);
  }
  if (step === 'services') return runSteps({ ...record, step: 'containers' }, steps, save);
  if (step === 'containers') return runSteps({ ...record, step: 'commit' }, steps, save);
  save(null);
  return step === 'rollback' ? failure : null;
}

/** The old services may return only if the containers have the old image. */
function needsRollback(step: UpgradeRecord['step'], error: unknown): boolean {
  const code = error instanceof RegentError ? error.code : null;
  return step === 'services' ? code !== 'REGENT_BUSY' : step === 'containers' && code === 'REGENT_ROLLED_BACK';
}
