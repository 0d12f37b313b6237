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

export function planText({ name, from, to, strategy, steps, notes }: UpgradePlan): string {
  const title =
    strategy === 'none'
      ? `The cluster ${name} already runs Regent ${to}.`
      : `Upgrade of the cluster ${name} from ${from ?? 'an earlier release'} to ${to} (${strategy}):`;
  return [title, ...steps.map((step, k) => `  ${k + 1}. ${step}`), ...notes, ''].join('\n');
}
