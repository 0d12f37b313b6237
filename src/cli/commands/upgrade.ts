import { selectCluster, type Options } from '../../targets/selection.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import { kernelWaitOf } from '../../targets/operations/kernel-wait.ts';
import type { Output } from '../../util/output.ts';
import { fileSource } from '../../config/sources.ts';
import { planText, type UpgradePlan } from '../../targets/operations/upgrade-plan.ts';

export async function upgrade(options: Options, output: Output): Promise<number> {
  const { config } = options;
  const wait = kernelWaitOf(options);
  if (typeof config === 'string' && 'hosts' in fileSource(config).values) {
    await (await import('../../targets/servers/workstation/upgrade.ts')).upgradeServers(config, options, output);
    return 0;
  }
  const dryRun = options['dryRun'] === true;
  const execute = async ({ run, ...plan }: UpgradePlan): Promise<void> => {
    if (!output.json) output.out(planText(plan));
    if (!dryRun) {
      sayWhenInterrupted(output.err, 'Repeat the command to resume the upgrade.');
      await run?.();
    }
    if (output.json) output.out(`${JSON.stringify({ ...plan, dryRun })}\n`);
    else if (run !== undefined)
      output.out(dryRun ? 'Dry run: nothing was changed.\n' : `The cluster ${plan.name} now runs Regent ${plan.to}.\n`);
  };
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'local')
    await (await import('../../targets/local/upgrade/upgrade.ts')).withLocalPlan(selection.name, wait, output, execute);
  else await execute(await (await import('../../targets/external/upgrade.ts')).planDeployment(options, output));
  return 0;
}
