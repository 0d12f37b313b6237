import type { Options } from '../../config/options.ts';
import { targetToUpgrade } from '../../modes/find-target.ts';
import { kernelWaitOf } from '../../operations/kernel-wait.ts';
import type { UpgradePlan } from '../../operations/upgrade-plan.ts';
import type { Output } from '../../util/output.ts';
import { provideNeeds } from '../../host/needs/needs.ts';

export async function upgrade(options: Options & { readonly dryRun?: boolean }, output: Output): Promise<number> {
  const { dryRun = false } = options;
  // Reject an invalid --timeout before anything is planned.
  kernelWaitOf(options);
  const target = await targetToUpgrade(options);
  await provideNeeds({ page: true }, output);
  const plan = await target.upgrade(options, output, (proposed) => {
    if (!output.json) output.out(planText(proposed));
    return !dryRun;
  });
  if (output.json) output.out(`${JSON.stringify({ ...plan, dryRun })}\n`);
  else if (plan.strategy !== 'none')
    output.out(dryRun ? 'Dry run: nothing was changed.\n' : `The cluster ${plan.name} now runs Regent ${plan.to}.\n`);
  return 0;
}

function planText({ name, from, to, strategy, steps, notes }: UpgradePlan): string {
  const title =
    strategy === 'none'
      ? `The cluster ${name} already runs Regent ${to}.`
      : `Upgrade of the cluster ${name} from ${from ?? 'its previous version'} to ${to} (${strategy}):`;
  return [title, ...steps.map((step, k) => `  ${k + 1}. ${step}`), ...notes, ''].join('\n');
}
