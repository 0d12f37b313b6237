import { exitOnInterrupt } from '../../util/interrupted.ts';
import type { Output } from '../../util/output.ts';

export interface UpgradePlan {
  readonly name: string;
  /** `null` for a release that did not record its version. */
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

export async function runIfApproved(plan: UpgradePlan, approve: ApproveUpgrade, output: Output): Promise<UpgradePlan> {
  if (approve(plan)) {
    exitOnInterrupt(output.err, 'Repeat the command to resume the upgrade.');
    await plan.run?.();
  }
  return plan;
}
