import { RegentError } from '../domain/errors.ts';
import { exitOnInterrupt } from '../util/interrupted.ts';
import { warn, type Output } from '../util/output.ts';

export interface UpgradePlan {
  readonly name: string;
  /** `null` if an upgrade by restart is resumed. */
  readonly from: string | null;
  readonly to: string;
  /** `manual`: the operator must act first. `none`: there is nothing for this command to change. */
  readonly strategy: 'rolling' | 'restart' | 'manual' | 'none';
  readonly steps: readonly string[];
  /** What the upgrade leaves to the operator. */
  readonly notes: readonly string[];
  /** Absent if the strategy is `none`. */
  readonly run?: () => Promise<unknown>;
}

/** Shows a plan, and returns whether to run it. */
export type ApproveUpgrade = (plan: UpgradePlan) => boolean;

/**
 * @param running `undefined` if the cluster does not report its version
 * @param advice how to stop the cluster, and start it with this version
 * @throws {RegentError} `REGENT_MANUAL_UPGRADE` if the cluster is too old to be upgraded while it runs
 */
export function requireUpgradable(name: string, running: string | undefined, advice: string): asserts running is string {
  if (running !== undefined && !/^0\.[0-7]\./.test(running)) return;
  throw new RegentError('REGENT_MANUAL_UPGRADE', `cannot upgrade the cluster ${name} while it runs: its release is older than 0.8.0`, {
    next: `Nothing was changed. ${advice}`,
  });
}

/** Adds the note that terminals will stop. With `--json` the plan is printed only at the end, so the note is also a warning. */
export function announceTerminals(plan: UpgradePlan, output: Output): UpgradePlan {
  // Containers up to 0.8.0 do not report what their terminals run, so nothing waits for it.
  const isBlind = plan.from === null || /^0\.[0-8]\./.test(plan.from);
  if (plan.strategy === 'none' || (!isBlind && plan.strategy !== 'restart')) return plan;
  const moment = plan.strategy === 'restart' ? 'with the cluster' : 'when their containers are replaced';
  const note = `Terminals and SSH logins will stop ${moment}.${isBlind ? ' The upgrade does not wait for the programs in them.' : ''}`;
  if (output.json) warn(output, note);
  return { ...plan, notes: [note, ...plan.notes] };
}

export async function runIfApproved(proposed: UpgradePlan, approve: ApproveUpgrade, output: Output): Promise<UpgradePlan> {
  const plan = announceTerminals(proposed, output);
  if (approve(plan)) {
    exitOnInterrupt(output.err, 'Repeat the command to resume the upgrade.');
    await plan.run?.();
  }
  return plan;
}
